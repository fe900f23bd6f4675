// The position of the state machine in the log, and what the log says at that position: versions,
// the time of day, the members. A snapshot that is taken there contains all of it.
import type { LogEntry, StoredSnapshot } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  decodeSnapshotHeader,
  decodeVersion,
  encodeMembers,
  readStored,
  type VersionEntry,
} from '../../formats/index.ts';

/** What the log says up to one entry. */
export interface AppliedAt {
  readonly index: number;
  readonly term: number;
  /** Log time: `timeMs` of that entry. */
  readonly timeMs: number;
  /** The time of day at that entry, by the leader's wall clock. */
  readonly wallMs: number;
  /** Version of the entries that the library itself writes. */
  readonly features: number;
  /** See `ApplyContext.machineVersion`. */
  readonly machineVersion: number;
  /** The last `members` entry; undefined if there is none. */
  readonly members: { readonly index: number; readonly body: Uint8Array } | undefined;
}

/** The position before the first entry of a log. */
export const BEGINNING: AppliedAt = Object.freeze({
  index: 0,
  term: 0,
  timeMs: 0,
  wallMs: 0,
  features: 1,
  machineVersion: 1,
  members: undefined,
});

/**
 * The features that this build supports. With features 2 a `version` entry may contain the time of
 * day, and the header of a snapshot does.
 */
export const FEATURES = 2;

export class AppliedPoint {
  index = 0;
  features = 1;
  machineVersion = 1;
  /**
   * The last value of `aheadMs` that a leader has vouched for. A leader logs its offset after its
   * first entry, so that entry says nothing, and neither does a snapshot that may end with it.
   */
  loggedAheadMs: number | undefined;
  #term = 0;
  #timeMs = 0;
  /** How far the time of day is ahead of log time, in the entries of one term; 0 in all others. */
  #aheadMs = 0;
  #aheadTerm = 0;
  #members: AppliedAt['members'];

  constructor(at: AppliedAt) {
    this.moveTo(at);
  }

  /** The time of day when the leader appended the entry, in ms. */
  wallMsOf({ term, timeMs }: Pick<LogEntry, 'term' | 'timeMs'>): number {
    return term === this.#aheadTerm ? timeMs + this.#aheadMs : timeMs;
  }

  /** How far the time of day was ahead of log time at the last entry, in ms. */
  get aheadMs(): number {
    return this.#term === this.#aheadTerm ? this.#aheadMs : 0;
  }

  at(): AppliedAt {
    const last = { term: this.#term, timeMs: this.#timeMs };
    return {
      index: this.index,
      ...last,
      wallMs: this.wallMsOf(last),
      features: this.features,
      machineVersion: this.machineVersion,
      members: this.#members,
    };
  }

  moveTo({ features, index, machineVersion, members, term, timeMs, wallMs }: AppliedAt): void {
    this.index = index;
    this.#aheadMs = wallMs - timeMs;
    this.loggedAheadMs = wallMs === timeMs ? undefined : this.#aheadMs;
    this.#aheadTerm = term;
    this.features = features;
    this.#term = term;
    this.#timeMs = timeMs;
    this.machineVersion = machineVersion;
    this.#members = members;
  }

  /** The next entry was applied. */
  pass(entry: LogEntry): void {
    const { index, kind } = entry;
    this.index = index;
    this.#term = entry.term;
    this.#timeMs = entry.timeMs;
    if (kind !== 'noop') this.loggedAheadMs = this.aheadMs;
    // Copied, because the body may be a view that would keep a whole frame in memory.
    if (kind === 'members') this.#members = { index, body: new Uint8Array(entry.body) };
  }

  /** Applies a `version` entry. Throws when the state machine or this build does not support it. */
  raise({ body, index, term, timeMs }: LogEntry, supported = 1): void {
    const wanted = readStored('version', index, () => decodeVersion(body));
    checkVersion(wanted, supported, index);
    if (wanted.wallMs !== undefined) {
      this.#aheadMs = wanted.wallMs - timeMs;
      this.#aheadTerm = term;
    }
    this.features = Math.max(this.features, wanted.features);
    this.machineVersion = Math.max(this.machineVersion, wanted.machineVersion);
  }
}

/** Throws ERR_VERSION_UNSUPPORTED if this build or its state machine (`supported`) is too old. */
export function checkVersion(wanted: VersionEntry, supported: number, index: number): void {
  const { features, machineVersion } = wanted;
  if (features <= FEATURES && machineVersion <= supported) return;
  const message =
    features > FEATURES
      ? `the log uses features ${features} from entry ${index} on; this build has ${FEATURES}`
      : `the log wants the machine at version ${machineVersion} from entry ${index} on; ` +
        `this one has ${supported}`;
  throw new CoxswainError('ERR_VERSION_UNSUPPORTED', message, { index, outcome: 'unknown' });
}

/** What the log says up to the entry of a snapshot. */
export function appliedAt({ header, index, term }: StoredSnapshot): AppliedAt {
  const { added, configIndex, machineVersion, members, timeMs } = decodeSnapshotHeader(header);
  const body = encodeMembers(members);
  return {
    index,
    term,
    timeMs,
    wallMs: added?.wallMs ?? timeMs,
    features: added?.features ?? 1,
    machineVersion,
    members: { index: configIndex, body },
  };
}
