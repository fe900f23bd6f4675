// The recurring jobs of one process: checks the arguments of `every`, and starts a loop for each
// job.
import { CoxswainError } from '../../errors.ts';
import { checkText, invalidOption, whenAborted } from '../../host/index.ts';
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
import { enclosingHolds } from '../../services/internal.ts';
import type { Backend } from '../backend.ts';
import { processName } from '../process-name.ts';
import { Job, type JobParts, type JobWork } from './job.ts';
import { parseSchedule } from './schedule.ts';

/** The options of `Cluster.every`. */
export interface EveryOptions {
  /** The time zone of a cron expression, such as `Europe/Berlin`. Default `UTC`. */
  readonly timeZone?: string | undefined;
  /**
   * True: if runs were missed while every process was down, the latest of them is made up for, and
   * the earlier ones are skipped. False: all of them are skipped, but a run that has begun is still
   * retried. Default true.
   */
  readonly catchUp?: boolean | undefined;
  /** The site that runs the job. If the members have `peers`, give either this or `inEachSite`. */
  readonly site?: string | undefined;
  /** True: each site runs the job for itself. Default false. */
  readonly inEachSite?: boolean | undefined;
  /** After this many ms, the work is told to stop, and another process may retry the run. */
  readonly maxHoldMs?: number | undefined;
}

/**
 * A recurring job in this process. `Cluster.every` returns it.
 *
 * @category Main API
 */
export interface JobHandle {
  /**
   * The next planned time, which any of the job's processes may run. Undefined if there is none, if
   * the job runs at another site, and after `stop` or closing.
   */
  readonly next: Date | undefined;
  /**
   * Stops the job in this process, while other processes go on with it. If its work is running, the
   * work's `signal` aborts, as on closing. Resolves when the work has ended and its lock is
   * released. Called from within that work, it lets the run finish, and resolves at once.
   *
   * The name is free for another `every` at once. It never rejects, and may be called again.
   */
  stop(): Promise<void>;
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
  readonly #grants: GrantFeed;
  readonly #closing: AbortSignal;
  /** The jobs that have not been stopped. */
  readonly #handles = new Map<string, JobHandle>();
  readonly #ttlMs: number | undefined;
  /** The loops that have not ended, also those of stopped jobs. */
  readonly #loops = new Set<Promise<void>>();

  constructor(backend: Backend, grants: GrantFeed, closing: AbortSignal, ttlMs?: number) {
    this.#ttlMs = ttlMs;
    this.#backend = backend;
    this.#grants = grants;
    this.#closing = closing;
  }

  /** Throws ERR_INVALID_OPTION or ERR_CLOSED. */
  add(name: string, when: string | number, work: JobWork, options: EveryOptions): JobHandle {
    const backend = this.#backend;
    checkText('every: name', name, MAX_NAME_BYTES);
    checkArgument('every: work', work, FUNCTION);
    checkOptions('every', options, RULES);
    const { catchUp = true, inEachSite, maxHoldMs, site, timeZone } = options;
    const schedule = parseSchedule(when, timeZone, backend.clock.wallMs());
    if (inEachSite && site !== undefined) {
      throw invalidOption('every: site', site, 'none, together with inEachSite');
    }
    const runsHere = () => this.#runsHere(name, { inEachSite, site });
    const isUnsure = backend.knowsSite === false;
    // Before its member has answered, a worker's own peers may already show a mistake.
    const mayRunHere = ((!isUnsure || backend.peers.length > 0) && runsHere()) || isUnsure;
    if (this.#handles.has(name)) throw invalidOption('every: name', name, 'a name that no job has');
    if (this.#closing.aborted)
      throw new CoxswainError('ERR_CLOSED', 'every: the cluster was closed');
    if (schedule.warning !== undefined) backend.logger.warn({ job: name }, schedule.warning);
    const plan = { name, schedule, work, catchUp, maxHoldMs, backend };
    const job = mayRunHere ? this.#start(plan, runsHere) : undefined;
    const handle: JobHandle = {
      get next() {
        return job?.next;
      },
      stop: async () => {
        if (this.#handles.get(name) === handle) this.#handles.delete(name);
        await job?.stop();
      },
    };
    this.#handles.set(name, handle);
    return handle;
  }

  /** Call it once closing has begun. Resolves when all work has ended and released its locks. */
  async ended(): Promise<void> {
    await Promise.all(this.#loops);
  }

  /** Each job has its own `Locks`, for which stopping the job looks like closing the member. */
  #start(
    plan: Omit<JobParts, 'checkSite' | 'interrupted' | 'locks' | 'signal'>,
    runsHere: () => boolean,
  ): JobHandle {
    const { clock, logger, proposer } = this.#backend;
    const endLoop = new AbortController();
    const endWork = new AbortController();
    const stopNow = (reason: unknown) => {
      endLoop.abort(reason);
      endWork.abort(reason);
    };
    // A claim that was interrupted would otherwise hold up the job until it expires.
    const releases: unknown[] = [];
    const grants: GrantFeed = {
      onGrant: (lease, wake) => this.#grants.onGrant(lease, wake),
      onClosing: (listener: (reason: unknown) => unknown) =>
        whenAborted(endWork.signal, () => void releases.push(listener(endWork.signal.reason))),
    };
    const locks = new Locks({
      proposer,
      grants,
      clock,
      logger,
      ttlMs: this.#ttlMs,
      about: processName(),
    });
    // A worker may not have known its site at the call.
    const checkSite = () => {
      try {
        if (!runsHere()) endLoop.abort();
      } catch (err) {
        logger.error({ err, job: plan.name }, 'a job is refused, and does not run in this process');
        endLoop.abort();
      }
    };
    const signals = { signal: endLoop.signal, interrupted: endWork.signal };
    const job = new Job({ ...plan, locks, checkSite, ...signals });
    const leave = whenAborted(this.#closing, () => stopNow(this.#closing.reason));
    const loop: Promise<void> = job.run().then(async () => {
      while (releases.length > 0) await Promise.all(releases.splice(0));
      leave();
      this.#loops.delete(loop);
    });
    this.#loops.add(loop);
    return {
      get next() {
        const nextMs = endLoop.signal.aborted ? Number.POSITIVE_INFINITY : job.nextMs;
        return Number.isFinite(nextMs) ? new Date(nextMs) : undefined;
      },
      stop: async () => {
        const reason = new CoxswainError('ERR_ABORTED', `the job '${plan.name}' was stopped`);
        // Work that waited for its own end would never end.
        if (enclosingHolds(grants).size > 0) return endLoop.abort(reason);
        stopNow(reason);
        await loop;
      },
    };
  }

  /** Locks end at the border of a site, so sites cannot agree on who runs a job. */
  #runsHere(name: string, { inEachSite = false, site }: EveryOptions): boolean {
    const { peers, site: localSite } = this.#backend;
    if (site === undefined) {
      if (inEachSite || peers.length === 0) return true;
      const choice = `pass { site: '${localSite}' } to run it in one, or { inEachSite: true }`;
      const message = `every: with peers, each site would run the job '${name}': ${choice}`;
      throw invalidArgument(message);
    }
    if (site === localSite || peers.includes(site)) return site === localSite;
    throw invalidOption(
      'every: site',
      site,
      `this site or a peer: ${[localSite, ...peers].join(', ')}`,
    );
  }
}
