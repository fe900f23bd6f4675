// `query.watch()`: the live queries of a defined machine, through one proposer.

import type { Proposer, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { isThenable, pause } from '../../host/index.ts';
import { checkOptions, WAIT } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import {
  callOf,
  DESCRIBE,
  type MachineCall,
  type MachineDescription,
  type MachineReply,
  QUERY,
  refusalIn,
  subjectOf,
} from '../envelopes/envelopes.ts';
import { openReply } from '../envelopes/open-reply.ts';
import { type QueryFeed, QueryWatch, queryFeedOf, ReadBarrier } from '../live-queries/index.ts';
import { awaitedIn } from '../releases/additions/not-created.ts';

type WatchTarget = Pick<Proposer<MachineCall, MachineReply, MachineCall, MachineReply>, 'read'> & {
  readonly machineName?: string;
};

export interface WatchedQuery {
  readonly name: string;
  readonly since: number;
  /** Checks and copies the input. Default: it only copies. */
  readonly toCall?: (input: unknown, subject: string) => MachineCall | PromiseLike<MachineCall>;
}

/** How long a watch waits for a version that may soon be activated, as in a new cluster. */
const UPGRADE_WAIT_MS = 2000;
const UPGRADE_PAUSE_MS = 10;
/** Watches that get no answers are logged after the first time, and then once in the second. */
const PATIENCE_MS = 5000;
const REPEAT_MS = 60_000;

export class MachineWatches {
  readonly #target: WatchTarget;
  /** By the version that their queries need. */
  readonly #barriers = new Map<number, ReadBarrier>();
  /** When to log that watches get no answers, and when the last such attempt has failed. */
  #delay: { warnMs: number; lastMs: number } | undefined;

  constructor(target: WatchTarget) {
    this.#target = target;
  }

  /** It never throws. The input is checked and copied at once, since the caller may change it. */
  watch(watched: WatchedQuery, input: unknown, options: WaitOptions = {}): QueryWatch<unknown> {
    const { name, since, toCall } = watched;
    const { machineName } = this.#target;
    const subject = `${subjectOf(machineName, name || 'outbox')}.watch`;
    try {
      checkOptions(subject, options, WAIT);
      const feed = queryFeedOf(this.#target);
      if (feed === undefined) throw cannotWatch(subject);
      const query = toCall?.(input, subject) ?? callOf(name, QUERY, input, machineName);
      // The first call of `next` reports the rejection, and may never be made.
      if (isThenable(query)) query.then(undefined, () => undefined);
      const start = {
        ...options,
        name: subject,
        feed,
        query,
        barrier: this.#barrierFor(since, feed),
        open: (reply: unknown) => {
          this.#delay = undefined;
          return openReply(name, reply as MachineReply);
        },
        obstacleIn,
        delayed: (error: Error) => this.#delayed(name === '', subject, error, feed),
      };
      return new QueryWatch(() => start);
    } catch (error) {
      return new QueryWatch(() => {
        throw error;
      });
    }
  }

  #barrierFor(since: number, { clock }: QueryFeed): ReadBarrier {
    const read = async (wait: WaitOptions) => {
      for (let endMs: number | undefined; ; await pause(clock, UPGRADE_PAUSE_MS, wait.signal)) {
        const reply = await this.#target.read(DESCRIBE, wait);
        const { version } = openReply('watch', reply) as MachineDescription;
        endMs ??= clock.now() + UPGRADE_WAIT_MS;
        // After that time, the query's own answer says which version is missing.
        if (version >= since || clock.now() >= endMs) return;
      }
    };
    const barrier = this.#barriers.get(since) ?? new ReadBarrier(clock, read);
    this.#barriers.set(since, barrier);
    return barrier;
  }

  #delayed(isOutbox: boolean, query: string, error: Error, { clock, logger }: QueryFeed): void {
    // A closed member refuses at once, so after a longer gap the watch had a working member.
    const isClosed = error instanceof CoxswainError && error.code === 'ERR_CLOSED';
    const maxGapMs = isClosed ? PATIENCE_MS / 2 : 3 * PATIENCE_MS;
    const nowMs = clock.now();
    if (this.#delay === undefined || nowMs - this.#delay.lastMs > maxGapMs) {
      this.#delay = { warnMs: nowMs + PATIENCE_MS, lastMs: nowMs };
    }
    this.#delay.lastMs = nowMs;
    if (nowMs < this.#delay.warnMs) return;
    this.#delay.warnMs = nowMs + REPEAT_MS;
    const what = isOutbox ? 'consumers hear of no new messages' : 'live queries get no results';
    logger?.warn({ query }, `${what}, and go on waiting: ${error.message}`);
  }
}

function obstacleIn(answer: unknown): Error | undefined {
  const reply = answer as MachineReply;
  return awaitedIn(reply) && new Error(refusalIn(reply)?.message);
}

function cannotWatch(subject: string): CoxswainError {
  const message =
    `${subject}: this proposer does not report changes; call it through openCluster, a ` +
    'RaftNode, a part of one, or a client from connect';
  return invalidArgument(message);
}
