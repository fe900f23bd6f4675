// Reads the snapshot and the applied part of the log again from time to time. So damage is found
// while the state machine can still replace the data, and not at the next start.
import type { Clock, Logger, SnapshotStore, Storage } from '../../contracts/index.ts';
import { isDamage } from '../../errors.ts';
import { verifySnapshot } from '../../formats/index.ts';
import { pause } from '../../host/index.ts';
import type { RaftState } from '../../raft/index.ts';
import type { Snapshotter } from '../machine/snapshotter.ts';
import type { Meter } from '../metrics/meter.ts';
import type { DamageRepair } from './damage-repair.ts';
import { firstPartOf } from './log-replacement.ts';

export interface ScrubberParts {
  readonly state: Pick<RaftState, 'applied' | 'log' | 'snapshots'>;
  readonly options: { readonly storage: Storage; readonly scrubEveryMs: number };
  readonly clock: Pick<Clock, 'after' | 'now'>;
  readonly meter: Pick<Meter, 'counting'>;
  readonly logger: Pick<Logger, 'warn'>;
  readonly snapshotter: Pick<Snapshotter, 'headerOf'>;
  readonly repair: Pick<DamageRepair, 'logIsDamaged' | 'snapshotIsDamaged'>;
}

const BYTES_PER_MS = (2 * 1024 * 1024) / 1000;
const READ_BYTES = 256 * 1024;
const READ_ENTRIES = 2048;
/** Decoding an entry costs about as much as reading this many bytes. */
const ENTRY_BYTES = 128;
const NEVER = Number.POSITIVE_INFINITY;

export class Scrubber {
  readonly #parts: ScrubberParts;
  readonly #ended = new AbortController();
  #dueMs: number;

  constructor(parts: ScrubberParts) {
    const { scrubEveryMs, storage } = parts.options;
    const isWanted = scrubEveryMs > 0 && storage.log.supports.durable;
    this.#parts = parts;
    this.#dueMs = isWanted ? parts.clock.now() + scrubEveryMs : NEVER;
  }

  /** It needs no timer of its own, because every heartbeat causes a turn. */
  expire(nowMs: number): void {
    if (nowMs < this.#dueMs) return;
    this.#dueMs = NEVER;
    void this.#scrub(nowMs);
  }

  failAll(): void {
    this.#ended.abort();
  }

  async #scrub(startedMs: number): Promise<void> {
    const { logger, meter, options } = this.#parts;
    try {
      await this.#readSnapshot();
      await this.#readLog();
      meter.counting.scrubs++;
    } catch (err) {
      if (this.#ended.signal.aborted) return;
      logger.warn(
        { err },
        'the stored data could not be read again. Check the disk of this member',
      );
    }
    this.#dueMs = startedMs + options.scrubEveryMs;
  }

  async #readSnapshot(): Promise<void> {
    const { options, repair, snapshotter, state } = this.#parts;
    const { latest } = state.snapshots;
    const header = latest && snapshotter.headerOf(latest.id);
    const id = firstPartOf(state)?.id;
    if (latest === undefined || header === undefined || id === undefined) return;
    const isReplaced = () => firstPartOf(state)?.id !== id;
    const rest = (bytes: number) => this.#rest(bytes);
    const read: SnapshotStore['read'] = async function* (part) {
      for await (const chunk of options.storage.snapshots.read(part)) {
        yield chunk;
        await rest(chunk.length);
        // An open file would keep its space on the disk.
        if (isReplaced()) return;
      }
    };
    try {
      await verifySnapshot({ read }, { ...latest, header });
    } catch (error) {
      if (isReplaced()) return;
      if (!isDamage(error)) throw error;
      repair.snapshotIsDamaged(id, error.message);
    }
  }

  async #readLog(): Promise<void> {
    const { options, repair, state } = this.#parts;
    const until = Math.min(state.applied, state.log.durable) + 1;
    const kept = (index: number) => Math.max(index, state.log.base.index + 1);
    for (let from = kept(0); from < until; from = kept(from)) {
      try {
        const most = Math.min(until, from + READ_ENTRIES);
        const entries = await options.storage.log.read(from, most, READ_BYTES);
        from += entries.length;
        await this.#rest(entries.reduce((sum, { body }) => sum + body.length + ENTRY_BYTES, 0));
      } catch (error) {
        if (kept(from) > from && !this.#ended.signal.aborted) continue;
        if (!isDamage(error)) throw error;
        return repair.logIsDamaged(error.message);
      }
    }
  }

  /** Waits as long as these bytes take at the allowed rate. Rejects once the member has ended. */
  async #rest(bytes: number): Promise<void> {
    const { signal } = this.#ended;
    await pause(this.#parts.clock, Math.ceil(bytes / BYTES_PER_MS), signal);
    signal.throwIfAborted();
  }
}
