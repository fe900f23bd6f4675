// Encodes reports, after the header: digests, outcomes, supported versions, addresses. They do not
// concern the core. A lost report does no harm, as there will be another one.
import type { MemberId } from '../../contracts/index.ts';
import { type ByteReader, type ByteWriter, frameError } from '../../lib/bytes.ts';
import { decodeUtf8 } from '../../lib/encodings.ts';
import { readText, textBytes, writeText } from '../../lib/text.ts';
import { DIGEST_BYTES, readDigest, writeDigest } from '../entries/verify-entry.ts';
import type { VersionEntry } from '../entries/version-entry.ts';

/** Most digests that a member keeps and reports: a count. */
export const MAX_DIGESTS = 16;

/** Digest of the state just before the `verify` entry at `index`. */
export interface DigestAt {
  readonly index: number;
  readonly digest: string;
}

/** All digests that the member keeps, so that each report makes up for lost ones. */
export interface DigestReport {
  readonly type: 'digest-report';
  readonly digests: readonly DigestAt[];
}

/** Most windows of outcomes that a member keeps and reports: a count. */
export const MAX_WINDOWS = 16;

/** A hash of the results of all commands from entry `first` to entry `last`. */
export interface ResultWindow {
  readonly first: number;
  readonly last: number;
  readonly hash: number;
}

export interface OutcomeReport {
  readonly type: 'outcome-report';
  /** The last applied entry, if the sender has no digest since its start or restore; else 0. */
  readonly undigestedAt: number;
  readonly windows: readonly ResultWindow[];
}

/** The highest versions that the sender supports. */
export interface Capabilities extends VersionEntry {
  readonly type: 'capabilities';
}

/** The address of a member, if it is not the one in the membership. */
export interface AddressReport {
  readonly type: 'address-report';
  /** The host has confirmed the address, so the membership can be changed. */
  readonly isSure: boolean;
  readonly id: MemberId;
  readonly address: string;
}

export type Report = DigestReport | OutcomeReport | Capabilities | AddressReport;

/** Longest address, the same as for the option `address`. */
const MAX_ADDRESS_BYTES = 1024;
const DIGEST_AT_BYTES = 8 + DIGEST_BYTES;
const WINDOW_BYTES = 8 + 8 + 4;

export function reportBytes(report: Report): number {
  if (report.type === 'capabilities') return 4 + 4;
  if (report.type === 'outcome-report') return 8 + 4 + report.windows.length * WINDOW_BYTES;
  if (report.type === 'address-report') {
    return 1 + textBytes(report.id) + 4 + Buffer.byteLength(report.address);
  }
  return 4 + report.digests.length * DIGEST_AT_BYTES;
}

export function writeReport(writer: ByteWriter, report: Report): void {
  if (report.type === 'capabilities') {
    writer.u32(report.features);
    writer.u32(report.machineVersion);
    return;
  }
  if (report.type === 'address-report') {
    const address = Buffer.from(report.address);
    writer.u8(report.isSure ? 1 : 0);
    writeText(writer, report.id);
    writer.u32(address.length);
    writer.bytes(address);
    return;
  }
  if (report.type === 'outcome-report') {
    writer.u53(report.undigestedAt);
    writer.u32(report.windows.length);
    for (const { first, hash, last } of report.windows) {
      writer.u53(first);
      writer.u53(last);
      writer.u32(hash);
    }
    return;
  }
  writer.u32(report.digests.length);
  for (const { digest, index } of report.digests) {
    writer.u53(index);
    writeDigest(writer, digest);
  }
}

export function readCapabilities(reader: ByteReader): Capabilities {
  const features = reader.u32();
  const machineVersion = reader.u32();
  if (features === 0 || machineVersion === 0) throw frameError('a version of 0');
  return { type: 'capabilities', features, machineVersion };
}

export function readAddressReport(reader: ByteReader): AddressReport {
  const isSure = reader.flag();
  const id = readText(reader);
  const bytes = reader.u32();
  if (bytes === 0 || bytes > MAX_ADDRESS_BYTES) throw frameError(`an address of ${bytes} bytes`);
  return { type: 'address-report', isSure, id, address: decodeUtf8(reader.bytes(bytes)) };
}

export function readOutcomeReport(reader: ByteReader): OutcomeReport {
  const undigestedAt = reader.u53();
  const length = reader.count(WINDOW_BYTES);
  if (length > MAX_WINDOWS) throw frameError(`${length} windows of outcomes`);
  const readWindow = () => ({ first: reader.u53(), last: reader.u53(), hash: reader.u32() });
  return { type: 'outcome-report', undigestedAt, windows: Array.from({ length }, readWindow) };
}

export function readDigestReport(reader: ByteReader): DigestReport {
  const digests: DigestAt[] = [];
  const count = reader.count(DIGEST_AT_BYTES);
  if (count > MAX_DIGESTS) throw frameError(`${count} digests`);
  for (let at = 0; at < count; at++) {
    const index = reader.u53();
    digests.push({ index, digest: readDigest(reader) });
  }
  return { type: 'digest-report', digests };
}
