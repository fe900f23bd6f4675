// The settings of a KvMachine. They affect its state, so they are replicated with it. A member's
// start options only matter when a cluster is bootstrapped.
//
// A KvMachine returns the messages about invalid settings as the result of a command. Results must
// be equal on every member, whatever its release, so these messages must not change. Nor must the
// order of the settings, which determines their encoding.

import { checkKnown, isObject } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { withoutUndefined } from '../../lib/without-undefined.ts';
import type { ChecksumAlgorithm, SiteId } from '../../versions/index.ts';
import { isSiteId } from '../../versions/internal.ts';
import { KV_SINCE } from './machine-versions.ts';

/**
 * The site of machines without the setting `site`. Many machines have it, so it identifies none.
 */
export const DEFAULT_SITE = 'local@1';

/** Settings of a `KvMachine`. They are the same on every member. */
export interface KvSettings {
  /**
   * The name and the first epoch of this site, as in `eu@1`. A restart with it does not undo later
   * epochs. Other sites refuse versions from a site without a name. Default `local@1`, which counts
   * as no name.
   */
  readonly site: SiteId;
  /**
   * The number of its own writes for which a namespace can be read and rolled back, and the number
   * of all writes that can be watched. Default 100 000.
   */
  readonly keepRevisions: number;
  /** The number of versions kept for each key, however old they are. At least 1. Default 10. */
  readonly keepVersions: number;
  /**
   * The limit for the total size of all superseded versions, in bytes. Each counts as its content
   * plus 256 bytes. Over the limit, the oldest are removed, whatever `keepRevisions` and
   * `keepVersions` say. A new cluster's default fits the memory of its first leader, up to 1 GiB.
   */
  readonly keepBytes: number;
  /**
   * The limit for the total size of all existing keys, in bytes. Each counts as its current content
   * plus 256 bytes. A write that would exceed it is refused with ERR_QUOTA_EXCEEDED. 0 turns it
   * off. From machine version 8 on. Default: only the memory of the members limits the keys.
   */
  readonly maxBytes?: number;
  /** The maximum number of leases. Default 100 000. */
  readonly maxLeases: number;
  /** The maximum number of pinned versions. Default 10 000. */
  readonly maxPins: number;
  /**
   * How far the clocks of two sites may differ, in ms. Beyond that, both sites warn, and a write no
   * longer inherits the time of the version that it replaces. Default 60 000.
   */
  readonly maxClockAheadMs: number;
  /**
   * The algorithm for checksums of values. Use `sha256` if other sites may lie. It takes longer.
   * Default `xxh64`.
   */
  readonly checksumAlgorithm: ChecksumAlgorithm;
}

const DEFAULTS: KvSettings = {
  site: DEFAULT_SITE,
  checksumAlgorithm: 'xxh64',
  keepRevisions: 100_000,
  keepVersions: 10,
  keepBytes: 1024 ** 3,
  maxLeases: 100_000,
  maxPins: 10_000,
  maxClockAheadMs: 60_000,
};

export const MAX_BYTES_ADVICE: string =
  'Delete keys, or raise the setting maxBytes with `coxswain settings --max-bytes N` ' +
  '(changeSettings).';

/** Fills in the defaults. Throws ERR_INVALID_OPTION. */
export function checkSettings(given: Partial<KvSettings>): KvSettings {
  const call = 'settings of KvMachine: ';
  if (isObject(given)) checkKnown(call, given, [...Object.keys(DEFAULTS), 'maxBytes']);
  const fault = faultOfSettings(given, KV_SINCE.maxBytes);
  if (fault !== undefined) throw invalidArgument(call + fault);
  return { ...DEFAULTS, ...withoutUndefined(given) };
}

/** The settings of an empty state. `maxBytes` is only set through the log, by its own version. */
export function initialSettings(given: Partial<KvSettings>): KvSettings {
  const { maxBytes: _, ...settings } = checkSettings(given);
  return settings;
}

/** Returns why a setting is invalid, if one is. The text is a command result, and never changes. */
export function faultOfSettings(
  given: Partial<KvSettings>,
  machineVersion: number,
): string | undefined {
  if (typeof given !== 'object' || given === null) return 'they are an object';
  const names = Object.keys(DEFAULTS);
  if (machineVersion >= KV_SINCE.maxBytes) names.push('maxBytes');
  for (const [name, value] of Object.entries(given)) {
    if (!names.includes(name)) return `there is no '${name}'; there are ${names.join(', ')}`;
    const fault = value === undefined ? undefined : faultOfSetting(name, value);
    if (fault !== undefined) return fault;
  }
  return undefined;
}

function faultOfSetting(name: string, value: unknown): string | undefined {
  if (name === 'site') {
    return typeof value === 'string' && isSiteId(value) ? undefined : 'site is name@epoch';
  }
  if (name === 'checksumAlgorithm') {
    const isKnown = value === 'xxh64' || value === 'sha256';
    return isKnown ? undefined : 'checksumAlgorithm is xxh64 or sha256';
  }
  const least = name === 'maxBytes' ? 0 : 1;
  const isCount = Number.isSafeInteger(value) && (value as number) >= least;
  return isCount ? undefined : `${name} is a whole number from ${least}`;
}
