// The settings of a KvMachine. They decide what is in its state, so they are part of the state, and
// the same on every member. What a member was started with only matters when a cluster begins.
//
// A KvMachine returns the texts about wrong settings as the result of a command. Results must be
// equal on every member, whatever its release, so these texts must not change. Nor must the order
// of the settings, which decides their bytes.
import { CoxswainError } from '../../errors.ts';
import { type ChecksumAlgorithm, isSiteId, type SiteId } from '../../versions/index.ts';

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
   * For how many revisions back the whole state can be read and watched: a count. Default 100 000.
   */
  readonly keepRevisions: number;
  /**
   * How many versions of each key are kept, however old they are: a count, at least 1. Default 10.
   */
  readonly keepVersions: number;
  /**
   * The most bytes that all versions together may take which are not current. Each counts with its
   * content and 256 bytes. Over the limit the oldest are removed, whatever `keepRevisions` and
   * `keepVersions` say. Default 1 GiB.
   */
  readonly keepBytes: number;
  /** The most leases at a time: a count. Default 100 000. */
  readonly maxLeases: number;
  /** The most pinned versions at a time: a count. Default 10 000. */
  readonly maxPins: number;
  /**
   * How far ahead the clock of another site may be, in ms. Versions that it wrote with a later
   * clock are refused. Default 60 000.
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

/** Fills in the defaults. Throws ERR_INVALID_OPTION. */
export function checkSettings(given: Partial<KvSettings>): KvSettings {
  const fault = faultOfSettings(given);
  if (fault === undefined) return { ...DEFAULTS, ...defined(given) };
  const message = `settings of KvMachine: ${fault}`;
  throw new CoxswainError('ERR_INVALID_OPTION', message, { outcome: 'not-applied' });
}

/** Says what is wrong with one of the settings. Undefined if nothing is. */
export function faultOfSettings(given: Partial<KvSettings>): string | undefined {
  if (typeof given !== 'object' || given === null) return 'they are an object';
  for (const [name, value] of Object.entries(given)) {
    if (!Object.hasOwn(DEFAULTS, name)) {
      return `there is no '${name}'; there are ${Object.keys(DEFAULTS).join(', ')}`;
    }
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
  const isCount = Number.isSafeInteger(value) && (value as number) >= 1;
  return isCount ? undefined : `${name} is a whole number from 1`;
}

/** Leaves out undefined settings. */
export function defined(settings: Partial<KvSettings>): Partial<KvSettings> {
  return Object.fromEntries(Object.entries(settings).filter(([, value]) => value !== undefined));
}
