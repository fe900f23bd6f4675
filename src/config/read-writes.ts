// Reads a whole file into writes, and validates each before any is sent.
import { createReadStream } from 'node:fs';
import { checkCommand, type Write } from '../kv/index.ts';
import { invalidArgument } from '../lib/error-helpers.ts';
import { decodeText } from './decode-text.ts';
import { entriesOf } from './entries.ts';
import { formatOf, loadSyntax } from './formats/choose-format.ts';
import type { ConfigFormat } from './formats/format.ts';
import type { HeapGuard } from './heap-guard.ts';
import type { ConfigKeys } from './options.ts';
import { LineError, MAX_FILE_BYTES, quoted } from './tree.ts';

/** The file that `importKeys` reads. It needs `file`, or `content` and `format`. */
export interface ConfigSource {
  /** The path of the file. With `content`, it only names the file and selects the format. */
  readonly file?: string | undefined;
  /** The text or the bytes of the file, or a stream of its bytes. Default: read from `file`. */
  readonly content?: string | Uint8Array | AsyncIterable<Uint8Array> | undefined;
  /** Default: by the extension of `file`. */
  readonly format?: ConfigFormat | undefined;
}

export type ContentWrite = Write & { readonly content: Uint8Array };

export interface FileWrites {
  readonly writes: readonly ContentWrite[];
  /** The keys for which the file gives bytes, not a value. */
  readonly verbatim: ReadonlySet<string>;
}

/** Rejects with ERR_INVALID_OPTION. */
export async function readWrites(
  options: ConfigSource & ConfigKeys,
  heap: HeapGuard,
): Promise<FileWrites> {
  const { content, file, format, namespace, prefix = '' } = options;
  if (file === undefined && (content === undefined || format === undefined)) {
    throw invalidArgument("importKeys needs the option 'file', or both 'content' and 'format'");
  }
  const name = file ?? 'the content';
  const syntax = await loadSyntax(format ?? formatOf(name));
  const whole = await readWhole(content ?? createReadStream(name), name);
  try {
    const entries = entriesOf(syntax.parse(decodeText(whole, heap), heap), prefix, heap);
    const writes = [] as ContentWrite[];
    const verbatim = new Set<string>();
    for (const [key, { isVerbatim, line, stored }] of entries) {
      heap.step();
      writes.push(checked({ namespace, key, ...stored }, line));
      if (isVerbatim) verbatim.add(key);
    }
    return { writes, verbatim };
  } catch (error) {
    if (!(error instanceof LineError)) throw error;
    throw invalidArgument(`${name}, line ${error.line}: ${error.message}`);
  }
}

async function readWhole(
  source: NonNullable<ConfigSource['content']>,
  name: string,
): Promise<string | Uint8Array> {
  const tooLarge = `${name} is larger than 64 MiB: split it`;
  if (typeof source === 'string' || ArrayBuffer.isView(source)) {
    if (Buffer.byteLength(source) > MAX_FILE_BYTES) throw invalidArgument(tooLarge);
    return source;
  }
  const chunks: Uint8Array[] = [];
  let length = 0;
  try {
    for await (const chunk of source) {
      length += chunk.length;
      if (length > MAX_FILE_BYTES) break;
      chunks.push(Buffer.from(chunk));
    }
  } catch (cause) {
    throw invalidArgument(`${name} cannot be read: ${(cause as Error).message}`, cause);
  }
  if (length > MAX_FILE_BYTES) throw invalidArgument(tooLarge);
  return Buffer.concat(chunks);
}

function checked(write: ContentWrite, line: number): ContentWrite {
  try {
    checkCommand({ type: 'write', writes: [write] });
    return write;
  } catch (error) {
    throw new LineError(line, `the key ${quoted(write.key)} is ${(error as Error).message}`);
  }
}
