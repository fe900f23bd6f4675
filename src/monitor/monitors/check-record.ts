// The consistency checks with one peer. A check that fails says nothing about the keys, so the
// result of the check before it stays.
import {
  BOOLEAN,
  checkArgument,
  isObject,
  type Rule,
  type Rules,
  TEXT,
  wholeNumber,
} from '../../lib/check-arguments.ts';
import type { ClockPair } from '../clock-pair.ts';
import type { MonitorPart } from './monitor-table.ts';
import type { SyncError } from './stream-stats.ts';

/** The part of a `ConsistencyReport` that a monitor reads. */
export interface FollowedCheck {
  readonly site: string;
  readonly equal: boolean;
  readonly missing: readonly { readonly namespace: string; readonly key: string }[];
  readonly mismatch: FollowedCheck['missing'];
  readonly extra: FollowedCheck['missing'];
  readonly isTruncated: boolean;
  readonly repaired: number;
}

/** The findings of a check, before any repair. */
export interface CheckSummary {
  /** When the check ended, in ms since 1970. */
  readonly at: number;
  readonly equal: boolean;
  /** The number of keys that only the peer has. */
  readonly missing: number;
  /** The number of keys that have different versions at the two sites. */
  readonly mismatch: number;
  /** The number of keys that only this site has. */
  readonly extra: number;
  /** True if too many keys differ to list them. The numbers are too low then. */
  readonly isTruncated: boolean;
  /** The number of keys that the check wrote at this site. */
  readonly repaired: number;
  /** Up to three of the keys that differ, as `namespace/key`. */
  readonly keys: readonly string[];
}

/** The state of the consistency checks with one peer. */
export interface CheckReport {
  readonly peer: string;
  /** The last check that was completed. */
  readonly last: CheckSummary | undefined;
  /** The last failure, until a check is completed. */
  readonly failure: Pick<SyncError, 'at' | 'code' | 'message'> | undefined;
}

const MAX_KEYS = 3;
const KEYS: Rule = {
  accepted: 'a list of { namespace, key }',
  accepts: (value) => Array.isArray(value) && value.every(isObject),
};
const FIELDS: Rules = {
  site: TEXT,
  equal: BOOLEAN,
  isTruncated: BOOLEAN,
  repaired: wholeNumber(0),
  missing: KEYS,
  mismatch: KEYS,
  extra: KEYS,
};

/** Throws ERR_INVALID_OPTION. */
export function checkReport(name: string, report: FollowedCheck): void {
  checkArgument(name, report, { accepted: 'a ConsistencyReport', accepts: isObject });
  for (const [field, rule] of Object.entries(FIELDS)) {
    checkArgument(`${name}.${field}`, Reflect.get(report, field), rule);
  }
}

export class CheckRecord {
  last: CheckReport['last'];
  failure: CheckReport['failure'];
  #lastMs = 0;
  #completed = 0;
  #failed = 0;
  #repaired = 0;

  complete(report: FollowedCheck, { nowMs, wallMs }: ClockPair): void {
    const { equal, extra, isTruncated, mismatch, missing, repaired } = report;
    const some = [...missing, ...mismatch, ...extra].slice(0, MAX_KEYS);
    this.last = {
      at: wallMs,
      equal,
      isTruncated,
      repaired,
      missing: missing.length,
      mismatch: mismatch.length,
      extra: extra.length,
      keys: some.map(({ key, namespace }) => `${namespace}/${key}`),
    };
    this.failure = undefined;
    this.#lastMs = nowMs;
    this.#completed += 1;
    this.#repaired += repaired;
  }

  fail(failure: CheckReport['failure']): void {
    this.failure = failure;
    this.#failed += 1;
  }

  /** The totals stay, because counters only rise. */
  forget(): void {
    this.last = undefined;
    this.failure = undefined;
  }

  values({ nowMs }: ClockPair): MonitorPart['values'] {
    const { last } = this;
    const isCounted = last !== undefined && !last.isTruncated;
    return {
      sync_differs: last && Number(!last.equal),
      sync_differing_keys: isCounted ? last.missing + last.mismatch + last.extra : undefined,
      sync_check_age_ms: last && nowMs - this.#lastMs,
      check_count: this.#completed,
      check_failure_count: this.#failed,
      keys_repaired: this.#repaired,
    };
  }
}
