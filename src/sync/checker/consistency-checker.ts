// Anti-entropy: checks whether two sites hold the same keys, and optionally repairs them.
// Replication only sends changes, so it never notices a key that was lost or damaged after it
// arrived.

import type { Cancel, Clock, Logger } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { HostEmitter, pause, systemClock } from '../../host/index.ts';
import {
  BOOLEAN,
  checkArgument,
  checkOptions,
  MILLISECONDS,
  oneOf,
  type Rule,
  TIMER_CLOCK,
  wholeNumber,
  withMethods,
} from '../../lib/check-arguments.ts';
import { wasClosed } from '../../lib/error-helpers.ts';
import { SyncEngine } from '../engine/sync-engine.ts';
import { namespaceGap } from '../peers/namespace-gap.ts';
import { MAX_FIND_KEYS } from '../protocol/index.ts';
import { type ComparedKey, PeerComparison, type Suspects } from './comparison.ts';
import { type ConsistencyReport, ReportBuilder } from './consistency-report.ts';
import { repairKey } from './repair-key.ts';

/** The options of a `ConsistencyChecker`. */
export interface ConsistencyCheckerOptions {
  /** This site's engine. It must be running. */
  readonly engine: SyncEngine;
  /**
   * The interval between automatic checks of all peers that have an address, in ms. In a cluster,
   * only the leader checks. Default: no automatic checks.
   */
  readonly checkIntervalMs?: number;
  /**
   * If more keys differ, the check stops and repairs nothing, because the cause is probably
   * systematic. Default 1000.
   */
  readonly maxInconsistencies?: number;
  /**
   * - `report`: changes nothing.
   * - `resolve`: applies the other site's version of each key that differs, through the resolver of
   *   its receiver. Only this site's keys are repaired, so run a checker at each site.
   *
   * Default `report`.
   */
  readonly repair?: 'report' | 'resolve';
  /** The bandwidth limit of a check, in bytes per second. Default: no limit. */
  readonly maxBytesPerSec?: number;
  /** Default: the system clock. */
  readonly clock?: Clock;
  /** Logs errors thrown by listeners. Default: they are emitted as process warnings. */
  readonly logger?: Logger;
}

/** The options of `ConsistencyChecker.check`. */
export interface CheckOptions {
  /** Only reports, whatever `repair` says. */
  readonly dryRun?: boolean;
}

/** The events of a `ConsistencyChecker`. */
export interface ConsistencyEvents {
  /** A check has ended. */
  report: (report: ConsistencyReport) => void;
  /** An automatic check has failed. The next one follows after `checkIntervalMs`. */
  failed: (site: string, error: CoxswainError) => void;
}

const MAX_INCONSISTENCIES = 80_000;
/** Cells for each key: 1.5 to find it, and as many again for a change in flight. */
const CELLS = 3;

const ENGINE: Rule = {
  accepted: 'a SyncEngine',
  accepts: (value) => value instanceof SyncEngine,
};
const OPTIONS = {
  engine: ENGINE,
  checkIntervalMs: MILLISECONDS,
  maxInconsistencies: wholeNumber(1, MAX_INCONSISTENCIES),
  repair: oneOf('report', 'resolve'),
  maxBytesPerSec: wholeNumber(1),
  clock: TIMER_CLOCK,
  logger: withMethods('info', 'warn'),
};

/**
 * Compares this site's keys with those of its peers (anti-entropy). The cost is proportional to the
 * number of differences: two identical sites need one round trip, however many keys they have.
 *
 * @example
 * ```ts
 * const checker = new ConsistencyChecker({ engine });
 * const { equal, missing, mismatch, extra } = await checker.check('us');
 * ```
 */
export class ConsistencyChecker extends HostEmitter<ConsistencyEvents> implements AsyncDisposable {
  readonly #options: ConsistencyCheckerOptions;
  readonly #clock: Clock;
  readonly #closing = new AbortController();
  /** One check at a time. */
  #last: Promise<unknown> = Promise.resolve();
  #timer: Cancel = () => undefined;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: ConsistencyCheckerOptions) {
    super(options?.logger);
    checkOptions('ConsistencyChecker', options, OPTIONS);
    checkArgument('ConsistencyChecker: engine', options.engine, ENGINE);
    this.#options = options;
    this.#clock = options.clock ?? systemClock;
    this.#wait();
  }

  /**
   * Compares all keys with those of a peer, and repairs this site's keys if the options say so.
   * Changes in flight do not count as differences. Rejects with a retryable ERR_CONDITION during
   * the initial copy, with ERR_VERSION_UNSUPPORTED if the peer runs a release without consistency
   * checks, and with the error of any request that fails.
   */
  check(site: string, options: CheckOptions = {}): Promise<ConsistencyReport> {
    const result = this.#last.then(() => this.#check(site, options)).catch(throwTyped);
    this.#last = result.catch(() => undefined);
    return result;
  }

  /** Aborts the running check, and stops automatic checks. */
  async close(): Promise<void> {
    this.#timer();
    this.#closing.abort(wasClosed('the ConsistencyChecker'));
    await this.#last;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #check(site: string, options: CheckOptions): Promise<ConsistencyReport> {
    checkOptions('check', options, { dryRun: BOOLEAN });
    const { engine, maxInconsistencies = 1000, repair = 'report' } = this.#options;
    this.#closing.signal.throwIfAborted();
    const link = SyncEngine.checkedLink(engine, 'check', site);
    const signal = AbortSignal.any([link.signal, this.#closing.signal]);
    const comparison = new PeerComparison(link, signal, (bytes) => this.#keepRate(bytes, signal));
    link.sketches.makeRoom(maxInconsistencies * CELLS);
    const found = new ReportBuilder(site, maxInconsistencies);
    for await (const keys of suspectedKeys(comparison)) {
      found.add(keys);
      if (found.isTruncated) break;
    }
    let repaired = 0;
    if (repair === 'resolve' && options.dryRun !== true && !found.isTruncated) {
      for (const key of found.keys()) if (await repairKey(link, comparison, key)) repaired++;
    }
    const report = found.report(
      { repaired, ...comparison.traffic },
      namespaceGap(link.site, link.peer),
    );
    this.emit('report', report);
    return report;
  }

  /** A check must leave bandwidth for replication, so idle time does not earn it a burst. */
  async #keepRate(bytes: number, signal: AbortSignal): Promise<void> {
    const { maxBytesPerSec } = this.#options;
    if (maxBytesPerSec === undefined || bytes === 0) return;
    await pause(this.#clock, (bytes * 1000) / maxBytesPerSec, signal);
  }

  #wait(): void {
    const { checkIntervalMs } = this.#options;
    if (checkIntervalMs === undefined || this.#closing.signal.aborted) return;
    this.#timer = this.#clock.after(checkIntervalMs, () => {
      void this.#checkAll().then(() => this.#wait());
    });
  }

  async #checkAll(): Promise<void> {
    for (const site of SyncEngine.checkedPeers(this.#options.engine)) {
      await this.check(site).catch((error: CoxswainError) => {
        if (this.#closing.signal.aborted) return;
        this.emit('failed', site, error);
      });
    }
  }
}

/** Yields both sides of the keys that may differ, one response at a time. */
async function* suspectedKeys(
  comparison: PeerComparison,
): AsyncGenerator<readonly ComparedKey[], void, undefined> {
  const suspects = await comparison.suspects();
  if (suspects === undefined) yield* comparison.ranges();
  else for (const some of partsOf(suspects)) yield await comparison.fetchKeys(some);
}

function* partsOf(suspects: Suspects): Generator<Suspects, void, undefined> {
  const { hashes, names } = suspects;
  for (let at = 0; at < Math.max(hashes.length, names.length); at += MAX_FIND_KEYS) {
    const end = at + MAX_FIND_KEYS;
    yield { ...suspects, hashes: hashes.slice(at, end), names: names.slice(at, end) };
  }
}

/** A closed engine aborts its signal without a reason. */
function throwTyped(cause: unknown): never {
  if (!(cause instanceof DOMException) || cause.name !== 'AbortError') throw cause;
  throw new CoxswainError('ERR_CLOSED', 'the SyncEngine was closed during a check', { cause });
}
