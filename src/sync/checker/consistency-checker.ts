// Finds out whether two sites hold the same keys. Replication only sends what is new, so it never
// notices a key that was lost or damaged after it had arrived.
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
import { namespaceGap, SyncEngine } from '../engine/index.ts';
import { type ComparedKey, Comparison, type Suspects } from './comparison.ts';
import { type ConsistencyReport, ReportBuilder } from './consistency-report.ts';
import { repairKey } from './repair-key.ts';

export interface ConsistencyCheckerOptions {
  /** The engine of this site. It has to run. */
  readonly engine: SyncEngine;
  /**
   * How long to wait between two checks of all peers that have an address, in ms. In a cluster,
   * only the leader checks. Default: `check` has to be called.
   */
  readonly checkIntervalMs?: number;
  /**
   * If more keys differ, the check stops and repairs nothing: then something else is wrong. Default
   * 1000.
   */
  readonly maxInconsistencies?: number;
  /**
   * - `report`: changes nothing.
   * - `resolve`: takes the other site's version of each key that differs, through the resolver of
   *   its receiver. Only keys of this site are repaired, so run a checker at each site.
   *
   * Default `report`.
   */
  readonly repair?: 'report' | 'resolve';
  /** How much a check may send and receive, in bytes a second. Default: no limit. */
  readonly maxBytesPerSec?: number;
  /** Default: the system's. */
  readonly clock?: Clock;
  /** Is told of listeners that throw. Default: nothing is logged. */
  readonly logger?: Logger;
}

export interface CheckOptions {
  /** Only reports, whatever `repair` says. */
  readonly dryRun?: boolean;
}

export interface ConsistencyEvents {
  /** A check has ended. */
  report: (report: ConsistencyReport) => void;
  /** A check that nobody has called failed. The next one follows after `checkIntervalMs`. */
  failed: (site: string, error: CoxswainError) => void;
}

/** The most hashes, and the most names, that a peer accepts in one question. */
const KEYS_AT_ONCE = 1000;
const MAX_INCONSISTENCIES = 80_000;
/** Cells for each key: 1.5 to find it, and as many for a change that is on its way. */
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
 * Compares the keys of this site with those of its peers, at a cost that follows the differences:
 * two equal sites need one round trip, however many keys they have.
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
   * Compares all keys with those of a peer, and repairs those of this site if the options say so.
   * Changes that are on their way are no differences. Rejects with ERR_CONDITION, retryable, while
   * the sites still copy their keys, with ERR_VERSION_UNSUPPORTED if the peer runs a release that
   * cannot compare, and as other questions to a peer do.
   */
  check(site: string, options: CheckOptions = {}): Promise<ConsistencyReport> {
    const result = this.#last.then(() => this.#check(site, options)).catch(throwTyped);
    this.#last = result.catch(() => undefined);
    return result;
  }

  /** Ends the check that is under way. */
  async close(): Promise<void> {
    this.#timer();
    this.#closing.abort(closed());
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
    const comparison = new Comparison(link, signal, (bytes) => this.#keepRate(bytes, signal));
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
      { repaired, ...comparison.tally },
      namespaceGap(link.site, link.peer),
    );
    this.emit('report', report);
    return report;
  }

  /** A check must leave bandwidth for replication, so time spent waiting earns it no bytes. */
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

/** Yields both sides of the keys that may differ, one answer at a time. */
async function* suspectedKeys(
  comparison: Comparison,
): AsyncGenerator<readonly ComparedKey[], void, undefined> {
  const suspects = await comparison.suspects();
  if (suspects === undefined) yield* comparison.ranges();
  else for (const some of partsOf(suspects)) yield await comparison.look(some);
}

function* partsOf(suspects: Suspects): Generator<Suspects, void, undefined> {
  const { hashes, names } = suspects;
  for (let at = 0; at < Math.max(hashes.length, names.length); at += KEYS_AT_ONCE) {
    const end = at + KEYS_AT_ONCE;
    yield { ...suspects, hashes: hashes.slice(at, end), names: names.slice(at, end) };
  }
}

/** An engine that is closed aborts its signal without a reason. */
function throwTyped(cause: unknown): never {
  if (!(cause instanceof DOMException) || cause.name !== 'AbortError') throw cause;
  throw new CoxswainError('ERR_CLOSED', 'the SyncEngine was closed during a check', { cause });
}

function closed(): CoxswainError {
  const message = 'the ConsistencyChecker was closed';
  return new CoxswainError('ERR_CLOSED', message, { outcome: 'not-applied' });
}
