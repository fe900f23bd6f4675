// The text of a cache file of `live`, written and read piece by piece, since it may be larger than
// the free memory. It is one JSON object:
//
//   {"format":1,"namespace":"flags","revision":7,"confirmedAt":1700000000000,"keys":[
//   ["beta","dHJ1ZQ=="]]}
//
// Each entry is a key, and its value in base64.

const FORMAT = 1;
const PIECE_LENGTH = 64 * 1024;
/** A namespace of 1 KiB may take six times as much in JSON. */
export const MAX_HEADER_BYTES: number = 8 * 1024;
/** That many digests fit into the header beside such a namespace. */
export const MAX_SOURCES = 64;
const KEYS = /[,{]\s*"keys"\s*:\s*\[/;
const ENTRY = /\s*,?\s*(\[\s*"(?:[^"\\]|\\.)*"\s*,\s*"[^"]*"\s*\])/y;
const END = /^\s*\]\s*\}\s*$/;

export interface CacheHeader {
  readonly namespace: string;
  readonly revision: number;
  /** When the cluster confirmed the values, in ms since 1970. */
  readonly confirmedAt: number;
  /** The instance ID of that cluster. Earlier releases ignore it. */
  readonly birth?: string | undefined;
  /** Digests of the addresses of that cluster. Releases up to 0.8.0 write none. */
  readonly sources?: readonly string[] | undefined;
}

export type EncodedKey = readonly [key: string, bytes: Uint8Array];

export function headerText(header: CacheHeader): string {
  const { birth, confirmedAt, namespace, revision, sources } = header;
  const fields = { format: FORMAT, namespace, revision, confirmedAt, birth, sources, keys: [] };
  return JSON.stringify(fields).slice(0, -2);
}

export function* cacheText(header: CacheHeader, entries: Iterable<EncodedKey>): Generator<string> {
  let piece = headerText(header);
  let separator = '\n';
  for (const [key, bytes] of entries) {
    piece += separator + JSON.stringify([key, Buffer.from(bytes).toString('base64')]);
    separator = ',\n';
    if (piece.length < PIECE_LENGTH) continue;
    yield piece;
    piece = '';
  }
  yield `${piece}]}\n`;
}

/** Parses the start of a file. `length` is that of the header's text. Throws if it is no cache. */
export function parseHeader(text: string): CacheHeader & { readonly length: number } {
  const found = KEYS.exec(text);
  const length = found === null ? 0 : found.index + found[0].length;
  const { birth, confirmedAt, format, namespace, revision, sources } =
    found === null ? {} : JSON.parse(`${text.slice(0, length)}]}`);
  if (format !== FORMAT || !Number.isSafeInteger(revision) || !Number.isFinite(confirmedAt)) {
    throw new Error('it does not begin like a cache file');
  }
  const cluster = {
    ...(typeof birth === 'string' && { birth }),
    ...(Array.isArray(sources) && { sources }),
  };
  return { confirmedAt, namespace, revision, length, ...cluster };
}

/** Parses the text after the header. Throws if it is damaged or cut short. */
export async function* parseEntries(pieces: AsyncIterable<string>): AsyncGenerator<EncodedKey> {
  const entry = new RegExp(ENTRY);
  let rest = '';
  for await (const piece of pieces) {
    rest += piece;
    if (!piece.includes(']')) continue;
    let end = 0;
    for (let found = entry.exec(rest); found !== null; found = entry.exec(rest)) {
      end = entry.lastIndex;
      const [key, base64] = JSON.parse(found[1] as string);
      yield [key, Buffer.from(base64, 'base64')];
    }
    rest = rest.slice(end);
  }
  if (!END.test(rest)) throw new Error('it is damaged or cut short');
}
