// The body of a `version` entry: all members follow these versions from this entry on.
import { ByteReader, ByteWriter, frameError } from '../../lib/bytes.ts';

export interface VersionEntry {
  /** Version of the entries that the library itself writes: a whole number from 1. */
  readonly features: number;
  /** The new `context.machineVersion`: a whole number from 1. */
  readonly machineVersion: number;
}

/** From features 2 on it may also contain the time of day. */
export interface TimedVersionEntry extends VersionEntry {
  /** The time of day at this entry, in ms, if log time differs from it in this term. */
  readonly wallMs?: number;
}

/** features u32 · machineVersion u32 · [wallMs u53]. */
export function encodeVersion(entry: TimedVersionEntry): Uint8Array {
  const { features, machineVersion, wallMs } = entry;
  const writer = new ByteWriter(new Uint8Array(4 + 4 + (wallMs === undefined ? 0 : 8)));
  writer.u32(features);
  writer.u32(machineVersion);
  if (wallMs !== undefined) writer.u53(wallMs);
  return writer.block();
}

/** Throws ERR_FRAME for bytes that `encodeVersion` did not make. */
export function decodeVersion(body: Uint8Array): TimedVersionEntry {
  const reader = new ByteReader(body);
  const version = { features: reader.u32(), machineVersion: reader.u32() };
  const isTimed = version.features > 1 && reader.remaining > 0;
  const time = isTimed ? { wallMs: reader.u53() } : {};
  reader.end();
  if (version.features === 0 || version.machineVersion === 0) throw frameError('a version of 0');
  return { ...version, ...time };
}
