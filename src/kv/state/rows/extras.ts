// Decides which fields of a version do not fit into the head of a row, and encodes them.

import { MsgpackWriter } from '../../../encoding/msgpack/index.ts';
import type { Mutable } from '../../../lib/short-lived.ts';
import { hybridTimeMs, type Stamp, type Version } from '../../../versions/index.ts';

/** The head of a row holds revisions below this. */
const COUNT_END = 2 ** 48;
/** The digits of a checksum that the head holds: all of xxh64, but not of SHA-256. */
const CHECKSUM_DIGITS = 16;

/** The fields of a temporary version. From machine version 18 on. */
export const LIFETIME_FIELDS = ['expiresAt', 'logDeadline', 'lease'] as const;

const writer = new MsgpackWriter();

/** The revision of the only parent, if it is from the version's own site. Otherwise 0. */
export function parentOf({ parents, stamp }: Version): number {
  const parent = parents.length === 1 ? parents[0] : undefined;
  return parent?.site === stamp.dot.site && parent.revision < COUNT_END ? parent.revision : 0;
}

/** True if the head can hold `createdAt` beside a hybrid time with these milliseconds. */
export function fitsCreatedAt(createdAt: number, hybridMs: number): boolean {
  return Number.isInteger(createdAt) && Math.abs(createdAt - hybridMs) < 2 ** 31;
}

/** Undefined if the head holds everything. Throws for a value that MessagePack refuses. */
export function encodeExtras(version: Version): Uint8Array | undefined {
  const { checksum, createdAt, labels, parents, rolledBackTo, settled, stamp } = version;
  const extras: Mutable<Partial<Version>> = {};
  if (parents.length > 0 && parentOf(version) === 0) extras.parents = parents;
  if (!isOnlyDot(stamp)) extras.stamp = stamp;
  if (!fitsCreatedAt(createdAt, hybridTimeMs(stamp.hlc))) extras.createdAt = createdAt;
  if (checksum.length !== CHECKSUM_DIGITS) extras.checksum = checksum;
  if (rolledBackTo !== undefined) extras.rolledBackTo = rolledBackTo;
  if (labels !== undefined) extras.labels = labels;
  if (settled !== undefined) extras.settled = settled;
  for (const field of LIFETIME_FIELDS) {
    const value = version[field];
    if (value !== undefined) extras[field] = value;
  }
  for (const _ in extras) return writer.write(extras);
  return undefined;
}

/** True if the version vector follows from the dot, and the head can hold that. */
function isOnlyDot({ ctx, dot }: Stamp): boolean {
  for (const site in ctx) if (site !== dot.site) return false;
  return ctx[dot.site] === dot.revision && dot.revision < COUNT_END;
}
