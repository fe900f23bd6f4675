// The recurring jobs of one process: checks the arguments of `every`, and starts a loop for each
// job.
import { CoxswainError } from '../../errors.ts';
import { checkText, invalidOption } from '../../host/index.ts';
import {
  BOOLEAN,
  checkArgument,
  checkOptions,
  FUNCTION,
  MILLISECONDS,
  type Rules,
  TEXT,
} from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { type GrantFeed, Locks } from '../../services/index.ts';
import type { Backend } from '../backend.ts';
import { Job, type JobWork } from './job.ts';
import { parseSchedule } from './schedule.ts';

/** The options of `Cluster.every`. */
export interface EveryOptions {
  /** The time zone of a cron expression, such as `Europe/Berlin`. Default `UTC`. */
  readonly timeZone?: string | undefined;
  /**
   * True: if runs were missed while every process was down, the latest of them is made up for, and
   * the earlier ones are skipped. False: all of them are skipped. Default true.
   */
  readonly catchUp?: boolean | undefined;
  /** The site that runs the job. With `peers`, give either this or `inEachSite`. */
  readonly site?: string | undefined;
  /** True: each site runs the job for itself. Default false. */
  readonly inEachSite?: boolean | undefined;
  /** After this many ms, the work is told to stop, and another process may repeat the run. */
  readonly maxHoldMs?: number | undefined;
}

const RULES: Rules = {
  timeZone: TEXT,
  catchUp: BOOLEAN,
  site: TEXT,
  inEachSite: BOOLEAN,
  maxHoldMs: MILLISECONDS,
};
/** The name is part of the names of keys and locks, which are at most 1 KiB long. */
const MAX_NAME_BYTES = 960;

export class Jobs {
  readonly #backend: Backend;
  readonly #locks: Locks;
  readonly #signal: AbortSignal;
  readonly #loops = new Map<string, Promise<void> | undefined>();
  /** A claim that closing has interrupted would otherwise hold up its job until it expires. */
  readonly #releases: unknown[] = [];

  /** `grants` must report closing when `signal` aborts, so that running work is told to stop. */
  constructor(backend: Backend, grants: GrantFeed, signal: AbortSignal) {
    const { clock, logger, proposer } = backend;
    this.#backend = backend;
    const noted: GrantFeed = {
      onGrant: (lease, wake) => grants.onGrant(lease, wake),
      onClosing: (listener) =>
        grants.onClosing?.(() => void this.#releases.push(listener())) ?? (() => undefined),
    };
    this.#locks = new Locks({ proposer, grants: noted, clock, logger });
    this.#signal = signal;
  }

  /** Throws ERR_INVALID_OPTION or ERR_CLOSED. */
  add(name: string, when: string | number, work: JobWork, options: EveryOptions): void {
    const backend = this.#backend;
    const locks = this.#locks;
    const signal = this.#signal;
    checkText('every: name', name, MAX_NAME_BYTES);
    checkArgument('every: work', work, FUNCTION);
    checkOptions('every', options, RULES);
    const { catchUp = true, maxHoldMs, timeZone } = options;
    const schedule = parseSchedule(when, timeZone, backend.clock.wallMs());
    const runsHere = this.#runsHere(name, options);
    if (this.#loops.has(name)) throw invalidOption('every: name', name, 'a name that no job has');
    if (signal.aborted) throw new CoxswainError('ERR_CLOSED', 'every: the cluster was closed');
    if (schedule.warning !== undefined) backend.logger.warn({ job: name }, schedule.warning);
    const parts = { name, schedule, work, catchUp, maxHoldMs, locks, backend, signal };
    this.#loops.set(name, runsHere ? new Job(parts).run() : undefined);
  }

  /** Resolves when the signal has aborted, all work has ended, and its locks are released. */
  async ended(): Promise<void> {
    await Promise.all(this.#loops.values());
    while (this.#releases.length > 0) await Promise.all(this.#releases.splice(0));
  }

  /** Locks end at the border of a site, so sites cannot agree on who runs a job. */
  #runsHere(name: string, { inEachSite = false, site }: EveryOptions): boolean {
    const { peers, site: own } = this.#backend;
    if (site === undefined) {
      if (inEachSite || peers.length === 0) return true;
      const choice = `pass { site: '${own}' } to run it in one, or { inEachSite: true }`;
      const message = `every: with peers, each site would run the job '${name}': ${choice}`;
      throw invalidArgument(message);
    }
    if (inEachSite) throw invalidOption('every: site', site, 'none, together with inEachSite');
    if (site === own || peers.includes(site)) return site === own;
    throw invalidOption('every: site', site, `this site or a peer: ${[own, ...peers].join(', ')}`);
  }
}
