// Tracks the size of a batch, so that it stays within its limits and fits into one message.
import { MAX_MARKS_BYTES } from '../../../conflicts/internal.ts';
import type { Version } from '../../../versions/index.ts';
import { mayHaveFields } from '../../../versions/internal.ts';
import type { BatchLimits } from './messages.ts';

/** The approximate size of a version without its content. */
const WIRE_OVERHEAD_BYTES = 100;
/** A message may be 8 MiB long. The rest is reserved for the header. */
const MAX_MESSAGE_BYTES = 7 * 1024 * 1024;
/** Field marks may use half of that rest. */
const MAX_MARKED_BYTES = 7.5 * 1024 * 1024;
/**
 * A receiver writes its checkpoint with the versions, and a transaction has at most 8192 writes.
 */
export const MAX_BATCH_VERSIONS = 8191;
/** The maximum size of a version's field names, numbers and checksum in JSON. */
const FIELD_BYTES = 450;
/** The maximum size of one dot or label, without its strings. */
const ITEM_BYTES = 42;
/** JSON writes a control character as `\u0001`. */
const MAX_UNIT_BYTES = 6;
const NEEDS_ESCAPE = /[^ !#-[\]-~]/;

export class BatchBudget {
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
   * Adds all of these versions, or none if they would exceed a limit. An empty batch accepts any
   * versions.
   */
  tryAdd(versions: readonly Version[]): boolean {
    const { maxBytes, maxKeys } = this.#limits;
    const keys = this.#keys + versions.length;
    let bytes = this.#bytes;
    let messageBytes = this.#messageBytes;
    for (const version of versions) {
      bytes += (version.content?.length ?? 0) + version.key.length + WIRE_OVERHEAD_BYTES;
      messageBytes += messageBytesOf(version, roughBytesOf) + marksBytesOf(version);
    }
    const isTooLong = messageBytes > MAX_MESSAGE_BYTES && maxBytes !== Number.POSITIVE_INFINITY;
    const isOver = keys > Math.min(maxKeys, MAX_BATCH_VERSIONS) || bytes > maxBytes || isTooLong;
    if (isOver && !this.isEmpty) return false;
    this.#keys = keys;
    this.#bytes = bytes;
    this.#messageBytes = messageBytes;
    return true;
  }

  /**
   * A later version has replaced this one, so its content is not sent. It still counts towards the
   * size of a message, which keeps the history of one batch short enough for exact field marks.
   */
  release({ content }: Version): void {
    this.#bytes -= content?.length ?? 0;
  }
}

/** True if these versions fit into one message, binary or JSON. A single version always fits. */
export function fitOneMessage(versions: readonly Version[]): boolean {
  if (versions.length <= 1) return true;
  const areShort = (bytesOf: (text: string) => number) =>
    versions.reduce((sum, each) => sum + messageBytesOf(each, bytesOf), 0) <= MAX_MESSAGE_BYTES;
  return (
    versions.length <= MAX_BATCH_VERSIONS && (areShort(roughBytesOf) || areShort(closerBytesOf))
  );
}

/** A key's first version needs no field marks: its own write has set all of it. */
export function mayGetMarks(version: Version): boolean {
  return version.parents.length > 0 && mayHaveFields(version);
}

/** The bytes that field marks may add to a message with these versions. */
export function roomBeside(versions: readonly Version[]): number {
  return versions.reduce(
    (room, each) => room - messageBytesOf(each, closerBytesOf),
    MAX_MARKED_BYTES,
  );
}

/** An estimate for the marks, which are added after a batch is collected. */
function marksBytesOf(version: Version): number {
  if (!mayGetMarks(version)) return 0;
  return FIELD_BYTES + Math.min(MAX_MARKS_BYTES, 2 * (version.content?.length ?? 0));
}

/** The maximum size of a version in JSON, where its content may be base64. */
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
  return NEEDS_ESCAPE.test(text) ? roughBytesOf(text) : text.length;
}
