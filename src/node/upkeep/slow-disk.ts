// Notices that the leader's disk is much slower than those of its followers.
//
// The problem: a leader answers a command only after its own disk has the entry. A disk that takes
// 900 ms for each write never stalls, yet it delays every call in the cluster.
//
// A fixed limit would move the leadership in circles where all disks are slow. So the leader
// compares. It follows one entry at a time, from the moment at which it has appended it. If the
// entry is committed before it is durable here, a majority of followers was faster, and the two
// times say by how much. An entry may wait for one earlier write, so equal disks differ by a factor
// of two at most.
//
// A follower has nothing to compare its disk with, so it keeps the verdict for some minutes. That
// also limits the transfers if it is the work of leading that makes a disk slow.
import type { Logger } from '../../contracts/index.ts';
import type { RaftState } from '../../raft/index.ts';
import type { StallLimits } from '../options/options.ts';
import type { Stalls } from './stalls.ts';

export interface SlowDiskParts {
  readonly state: Pick<RaftState, 'commit' | 'log' | 'now' | 'options' | 'role'>;
  readonly limits: Pick<StallLimits, 'storeMs'>;
  readonly logger: Logger;
  readonly stalls: Pick<Stalls, 'setImpaired'>;
}

/** A slow write takes this many times as long as the followers', plus this share of `storeMs`. */
const SLOW_FACTOR = 4;
const LIMIT_SHARE = 1 / 20;
/** The verdict changes after so many samples in a row, over so many longest election timeouts. */
const MIN_SAMPLES = 3;
const MIN_TIMEOUTS = 2;
const MEMORY_MS = 600_000;

export class SlowDisk {
  readonly #parts: SlowDiskParts;
  /** The last entry at the end of the previous turn. */
  #last = 0;
  /** The entry that is being followed, or 0, and when it was appended. */
  #index = 0;
  #appendedMs = 0;
  /** How long the followers have taken for that entry; Infinity unless they were faster. */
  #followersMs = Number.POSITIVE_INFINITY;
  /** The latest samples that contradict the verdict, and when the first of them began. */
  #samples = 0;
  #samplesSinceMs = 0;
  /** The disk counts as slow until then. Undefined while it does not. */
  #slowUntilMs: number | undefined;

  constructor(parts: SlowDiskParts) {
    this.#parts = parts;
  }

  get isSlow(): boolean {
    return this.#slowUntilMs !== undefined;
  }

  endTurn(): void {
    const { log, now, role } = this.#parts.state;
    if (this.#slowUntilMs !== undefined && now >= this.#slowUntilMs) this.#clear({});
    if (role !== 'leader') {
      this.#index = 0;
      this.#samples = 0;
    } else if (this.#index > 0) this.#follow();
    else if (log.last > this.#last) {
      this.#index = log.last;
      this.#appendedMs = now;
      this.#followersMs = Number.POSITIVE_INFINITY;
    }
    this.#last = log.last;
  }

  #follow(): void {
    const { commit, log, now } = this.#parts.state;
    const tookMs = now - this.#appendedMs;
    if (log.durable >= this.#index) {
      this.#index = 0;
      this.#judge(tookMs, this.#followersMs);
    } else if (commit >= this.#index) this.#followersMs = Math.min(this.#followersMs, tookMs);
  }

  #judge(ownMs: number, followersMs: number): void {
    const { limits, logger, stalls, state } = this.#parts;
    const isSlow = ownMs > SLOW_FACTOR * followersMs + LIMIT_SHARE * limits.storeMs;
    if (isSlow === this.isSlow) {
      this.#samples = 0;
      if (isSlow) this.#slowUntilMs = state.now + MEMORY_MS;
      return;
    }
    if (this.#samples++ === 0) this.#samplesSinceMs = this.#appendedMs;
    const hasLasted =
      state.now - this.#samplesSinceMs >= MIN_TIMEOUTS * state.options.electionMaxMs;
    if (this.#samples < MIN_SAMPLES || !hasLasted) return;
    if (!isSlow) return this.#clear({ recovered: true });
    this.#samples = 0;
    this.#slowUntilMs = state.now + MEMORY_MS;
    stalls.setImpaired('slow-disk', true);
    logger.warn(
      { ownMs: Math.round(ownMs), followersMs: Math.round(followersMs) },
      "the disk is much slower than the followers' disks, so this member transfers leadership",
    );
  }

  #clear(fields: object): void {
    const { logger, stalls } = this.#parts;
    this.#samples = 0;
    this.#slowUntilMs = undefined;
    stalls.setImpaired('slow-disk', false);
    logger.info(fields, 'the disk no longer counts as slow');
  }
}
