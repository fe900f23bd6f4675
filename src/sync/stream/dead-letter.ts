// A version that this site cannot take now, or not at all. It is stored with the cursor that passes
// it, so it is never forgotten.
import { isPlainObject } from '../../lib/check-arguments.ts';
import { decodeUtf8, encodeUtf8 } from '../../lib/encodings.ts';
import {
  isSiteId,
  type JsonValue,
  type Vector,
  type Version,
  versionToJson,
} from '../../versions/index.ts';

/**
 * - `clock`: it was written by a clock that is too far ahead. It is taken when its time has come.
 * - `checksum`: its content is not what was written.
 * - `type`: a field of it is malformed, or its site had no name.
 * - `refused`: this site could not write it, as when it is over a limit. It is tried again after a
 *   restart or an upgrade.
 */
export type DeadLetterReason = 'clock' | 'checksum' | 'type' | 'refused';

export interface DeadLetter {
  /** Names the key and the write. */
  readonly id: string;
  /** The peer that sent it. */
  readonly from: string;
  readonly reason: DeadLetterReason;
  readonly message: string;
  /** When it can be taken, in ms since 1970. */
  readonly dueMs?: number | undefined;
  /** All writes that the version stands for. They do not count as known while it waits. */
  readonly ctx: Vector;
  /** The version in its JSON form. */
  readonly version: JsonValue;
}

/** A letter without its content. */
export interface LetterHead extends Omit<DeadLetter, 'version'> {
  /** Undefined if the version is too malformed to have them. */
  readonly namespace: string | undefined;
  readonly key: string | undefined;
  /** Undefined if the letter is stored whole. */
  readonly parts: LetterParts | undefined;
}

/** A letter that is too long for one command is stored in parts, each under a key of its own. */
export interface LetterParts {
  readonly id: string;
  readonly count: number;
}

type StoredLetter = Omit<DeadLetter, 'id'> & {
  readonly parts?: LetterParts & Pick<DeadLetter, 'dueMs'>;
};

/** In characters. The site of a malformed version may be longer. */
const MAX_SITE = 200;
const PART = 'part ';
export const FIRST_PART_KEY: string = PART;
const LETTER = 'letter ';
export const FIRST_LETTER_KEY: string = LETTER;

export function isLetterKey(key: string): boolean {
  return key.startsWith(LETTER);
}

/** `digest` shortens the name of the version's key, which may be as long as a key can be. */
export function keyOfLetter(
  { key, namespace, stamp }: Version,
  digest: (text: string) => string,
): string {
  const { revision, site } = stamp?.dot ?? {};
  const name = digest(`${textOf(namespace) ?? ''}/${textOf(key) ?? ''}`);
  return `${LETTER}${name} ${textOf(site)?.slice(0, MAX_SITE) ?? 'unknown'}:${revision}`;
}

export function keyOfPart(id: string, at: number): string {
  return `${PART}${id} ${at}`;
}

/** The id of the parts that this key belongs to. Undefined for other keys. */
export function idOfPart(key: string): string | undefined {
  return key.startsWith(PART) ? key.split(' ')[1] : undefined;
}

export function encodeLetter(
  version: Version,
  about: Pick<DeadLetter, 'dueMs' | 'from' | 'message' | 'reason'>,
): Uint8Array {
  // Canonical JSON has a limit of depth, which a value may have used up.
  const letter = { format: 1, ...about, ctx: contextOf(version), version: versionToJson(version) };
  return encodeUtf8(JSON.stringify(letter));
}

/**
 * Returns what is stored under a letter's key when its bytes are in `parts`. Earlier releases show
 * it as a letter without content. They must not try to take it, so they are not shown `dueMs`.
 */
export function encodeHead(whole: Uint8Array, parts: LetterParts): Uint8Array {
  const { dueMs, version, ...about } = parse(whole);
  const { key, namespace, stamp } = fieldsOf(version);
  const head = { ...about, version: { key, namespace, stamp }, parts: { ...parts, dueMs } };
  return encodeUtf8(JSON.stringify(head));
}

export function decodeLetter(id: string, content: Uint8Array): DeadLetter {
  return { id, ...parse(content) };
}

export function decodeHead(id: string, content: Uint8Array): LetterHead {
  const { ctx, dueMs, from, message, parts, reason, version } = parse(content);
  const { key, namespace } = fieldsOf(version);
  const name = { namespace: textOf(namespace), key: textOf(key) };
  return { id, from, reason, message, ctx, dueMs: dueMs ?? parts?.dueMs, parts, ...name };
}

/** A malformed version may have no context, or a malformed one. */
export function contextOf({ stamp }: Version): Vector {
  const ctx: unknown = stamp?.ctx;
  if (!isPlainObject(ctx)) return {};
  const isDot = ([site, revision]: [string, unknown]) =>
    isSiteId(site) && Number.isSafeInteger(revision);
  return Object.fromEntries(Object.entries(ctx).filter(isDot)) as Vector;
}

function parse(content: Uint8Array): StoredLetter {
  return JSON.parse(decodeUtf8(content)) as StoredLetter;
}

function fieldsOf(version: JsonValue): Readonly<Record<string, unknown>> {
  return isPlainObject(version) ? version : {};
}

function textOf(value: unknown): string | undefined {
  return typeof value === 'string' ? value : undefined;
}
