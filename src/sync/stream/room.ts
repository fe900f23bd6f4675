// Counts what a batch holds, so that it stays within its limits, and fits into one message.
import type { Version } from '../../versions/index.ts';
import type { BatchLimits } from './messages.ts';

/** Roughly what a version takes beside its content. */
const VERSION_BYTES = 100;
/** A message has 8 MiB. The rest is for what the sender says about itself. */
const MAX_MESSAGE_BYTES = 7 * 1024 * 1024;
/** A receiver writes its cursor with the versions, and a transaction has at most 8192 writes. */
export const MAX_BATCH_VERSIONS = 8191;
/** The most that the names of the fields, the numbers and the checksum take in JSON. */
const FIELD_BYTES = 450;
/** The most for one dot or label, without its strings. */
const ITEM_BYTES = 42;
/** JSON writes a control character as `\u0001`. */
const MAX_UNIT_BYTES = 6;
const NOT_PLAIN = /[^ !#-[\]-~]/;

export class Room {
  readonly #limits: BatchLimits;
  #keys = 0;
  #bytes = 0;
  #messageBytes = 0;

  /** With a `maxBytes` of infinity, the contents are not sent, and only `maxKeys` counts. */
  constructor(limits: BatchLimits) {
    this.#limits = limits;
  }

  get isEmpty(): boolean {
    return this.#keys === 0;
  }

  /**
   * Takes all of these versions, unless they would go over a limit. An empty room takes any
   * versions.
   */
  takes(versions: readonly Version[]): boolean {
    const { maxBytes, maxKeys } = this.#limits;
    const keys = this.#keys + versions.length;
    let [bytes, messageBytes] = [this.#bytes, this.#messageBytes];
    for (const version of versions) {
      bytes += (version.content?.length ?? 0) + version.key.length + VERSION_BYTES;
      messageBytes += messageBytesOf(version, roughBytesOf);
    }
    const isTooLong = messageBytes > MAX_MESSAGE_BYTES && maxBytes !== Number.POSITIVE_INFINITY;
    const isOver = keys > Math.min(maxKeys, MAX_BATCH_VERSIONS) || bytes > maxBytes || isTooLong;
    if (isOver && !this.isEmpty) return false;
    this.#keys = keys;
    this.#bytes = bytes;
    this.#messageBytes = messageBytes;
    return true;
  }
}

/** Can these versions travel in one message, as bytes or as JSON? Any single version can. */
export function fitOneMessage(versions: readonly Version[]): boolean {
  if (versions.length <= 1) return true;
  const areShort = (bytesOf: (text: string) => number) =>
    versions.reduce((sum, each) => sum + messageBytesOf(each, bytesOf), 0) <= MAX_MESSAGE_BYTES;
  return (
    versions.length <= MAX_BATCH_VERSIONS && (areShort(roughBytesOf) || areShort(closerBytesOf))
  );
}

/** The most that a version takes as JSON, where its content may be in base64. */
function messageBytesOf(version: Version, bytesOf: (text: string) => number): number {
  const { content, contentType = '', createdBy, key, labels, parents, reason = '' } = version;
  const { ctx, dot } = version.stamp;
  let bytes = FIELD_BYTES + ((content?.length ?? 0) * 4) / 3;
  bytes += bytesOf(key) + bytesOf(version.namespace) + bytesOf(dot.site);
  bytes += bytesOf(contentType) + bytesOf(createdBy) + bytesOf(reason);
  for (const site in ctx) bytes += ITEM_BYTES + bytesOf(site);
  for (const { site } of parents) bytes += ITEM_BYTES + bytesOf(site);
  if (labels === undefined) return bytes;
  for (const name in labels) bytes += ITEM_BYTES + bytesOf(name) + bytesOf(labels[name] ?? '');
  return bytes;
}

function roughBytesOf(text: string): number {
  return text.length * MAX_UNIT_BYTES;
}

function closerBytesOf(text: string): number {
  return NOT_PLAIN.test(text) ? roughBytesOf(text) : text.length;
}
