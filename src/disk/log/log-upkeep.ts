// Periodic work for a log, none of it while the log is idle. While the log is written, the vote
// file records how much of it is durable. While somebody asks for the health of the store, the free
// space is measured.
import type { LogStoreHealth } from '../../contracts/index.ts';
import type { DiskSystem, FolderLock } from '../system.ts';

export interface LogUpkeepParts<Mark> {
  /** Writes to the vote file how much of the log is durable. */
  readonly record: (mark: Mark) => Promise<void>;
  readonly clock: DiskSystem['clock'];
  readonly freeBytes: () => Promise<number>;
  readonly lock?: Pick<FolderLock, 'check'> | undefined;
}

/** How long a write may be durable before the vote file records it. */
const MARK_EVERY_MS = 1000;
/** The time between two measurements. A busy leader asks for the health in every turn. */
const LOOK_EVERY_MS = 200;

export class LogUpkeep<Mark> {
  readonly #parts: LogUpkeepParts<Mark>;
  readonly #failed: (cause: unknown) => void;
  #mark: Mark | undefined;
  #cancel: (() => void) | undefined;
  #lookAtMs = Number.NEGATIVE_INFINITY;
  readonly #health: { freeBytes?: number; lastSyncMs?: number } = {};

  constructor(parts: LogUpkeepParts<Mark>, failed: (cause: unknown) => void) {
    this.#parts = parts;
    this.#failed = failed;
  }

  /**
   * The last known health. Asking also starts a new measurement, because nothing is written while
   * the disk is full.
   */
  get health(): LogStoreHealth {
    if (this.#parts.clock.now() >= this.#lookAtMs) void this.look();
    return { ...this.#health };
  }

  async look(): Promise<void> {
    const { clock } = this.#parts;
    this.#lookAtMs = clock.now() + LOOK_EVERY_MS;
    try {
      this.#health.freeBytes = await this.#parts.freeBytes();
    } catch {
      // The free space stays unknown. A write will fail if there is none.
    }
  }

  /**
   * Records that a write is durable. Only the first one waits for the vote file: a log that is lost
   * later must not look like a new one.
   */
  async written(mark: Mark, lastSyncMs: number, isFirst: boolean): Promise<void> {
    this.#mark = mark;
    this.#health.lastSyncMs = lastSyncMs;
    if (isFirst) await this.#run();
    else this.#cancel ??= this.#parts.clock.after(MARK_EVERY_MS, () => void this.#due());
  }

  /** Records the last block. After a clean end, any missing block will be noticed. */
  async close(): Promise<void> {
    this.#cancel?.();
    await this.#run();
  }

  async #due(): Promise<void> {
    this.#cancel = undefined;
    try {
      await this.#run();
    } catch (cause) {
      this.#failed(cause);
    }
  }

  async #run(): Promise<void> {
    if (this.#mark === undefined) return;
    const mark = this.#mark;
    this.#mark = undefined;
    await this.#parts.lock?.check();
    await this.#parts.record(mark);
  }
}
