// Keeps old commands from meeting new code.
//
// The problem: a member replays its log at each start. If a release has edited a command, the
// replay gives another state than the one whose results were acknowledged.
//
// The rule: a member takes a snapshot when it closes and, while that is cheap, a few seconds after
// commands, so that even a crash leaves little to replay.
import { CoxswainError } from '../../../errors.ts';
import { pause } from '../../../host/index.ts';
import { NEVER, PAUSE_FACTOR, type SupervisionDeps } from './dependencies.ts';

const MIB = 1024 * 1024;
const AFTER_COMMANDS_MS = 2000;
/** A larger state is saved only at a close, and when the log has grown. */
const MAX_EARLY_BYTES = 32 * MIB;
/** Early snapshots write at most this much of the state in a millisecond, on average. */
const BYTES_PER_MS = 512;
const CLOSING_MS = 60_000;
/** A close waits this long for a machine that makes no progress. */
const STUCK_MS = 5000;
const STUCK_POLL_MS = 500;

export class EarlySnapshots {
  readonly #deps: SupervisionDeps;
  /** The entry of the last command. */
  #commanded = 0;
  #dueMs = NEVER;
  #notBeforeMs = 0;
  #isBusy = false;

  constructor(deps: SupervisionDeps) {
    this.#deps = deps;
  }

  commanded(index: number): void {
    this.#commanded = index;
    if (this.#dueMs !== NEVER) return;
    this.#dueMs = Math.max(this.#notBeforeMs, this.#deps.clock.now() + AFTER_COMMANDS_MS);
    this.#deps.wake();
  }

  /** Takes a snapshot if one is due. Returns when the next step is. */
  step(): number {
    const { clock, archive, machine } = this.#deps;
    if (this.#isBusy || archive === undefined) return NEVER;
    if (clock.now() < this.#dueMs) return this.#dueMs;
    const { bytes } = machine;
    this.#dueMs = NEVER;
    // A repair or the next command asks again.
    if (bytes > MAX_EARLY_BYTES || machine.snapshotObstacle() !== undefined) return NEVER;
    return this.#run(async () => {
      const startMs = clock.now();
      await this.#take(this.#deps.signal).catch(() => undefined);
      const pauseMs = Math.max(PAUSE_FACTOR * (clock.now() - startMs), bytes / BYTES_PER_MS);
      this.#notBeforeMs = clock.now() + pauseMs;
      this.#dueMs = Math.max(this.#dueMs, this.#notBeforeMs);
    });
  }

  /** Takes a last snapshot if commands would be replayed otherwise. It never rejects. */
  async close(): Promise<void> {
    const { archive, logger, machine } = this.#deps;
    if (archive === undefined) return;
    const closing = new AbortController();
    void this.#abortIfStuck(closing);
    try {
      // Other members go on writing, so a second attempt has to do.
      for (let left = 2; left > 0 && this.#isUnsaved(); left--) {
        const obstacle = machine.snapshotObstacle();
        if (obstacle !== undefined) throw obstacle;
        await this.#take(closing.signal);
      }
    } catch (error) {
      logger.warn(
        { err: closing.signal.reason ?? error },
        'no snapshot was taken at the close, so the next start replays commands',
      );
    } finally {
      closing.abort();
    }
  }

  /** A snapshot would wait for a hung disk, and for a stuck call of a hand-written machine. */
  async #abortIfStuck(closing: AbortController): Promise<void> {
    const { clock, handWritten: all, node } = this.#deps;
    let last = { ended: -1, atMs: 0 };
    while (!closing.signal.aborted) {
      const { stuckMs, writingMs } = node.metrics().gauges;
      const isHung = Boolean(stuckMs) && writingMs >= STUCK_MS;
      if (isHung) closing.abort(new CoxswainError('ERR_TIMEOUT', 'the disk does not answer'));
      const ended = all.reduce((sum, { watch }) => sum + watch.ended, 0);
      const busy = all.find(({ watch }) => watch.pending !== undefined);
      if (busy === undefined || ended !== last.ended) last = { ended, atMs: clock.now() };
      else if (clock.now() - last.atMs >= STUCK_MS) {
        const call = `${busy.watch.pending} of the machine '${busy.name}'`;
        const message = `${call} has made no progress for ${STUCK_MS} ms`;
        closing.abort(new CoxswainError('ERR_TIMEOUT', message));
      }
      await pause(clock, STUCK_POLL_MS, closing.signal);
    }
  }

  #isUnsaved(): boolean {
    const { running, snapshot } = this.#deps.node.status();
    return running && this.#commanded > (snapshot?.index ?? 0);
  }

  async #take(signal: AbortSignal): Promise<void> {
    if (this.#isUnsaved()) await this.#deps.node.takeSnapshot({ signal, timeoutMs: CLOSING_MS });
  }

  #run(work: () => Promise<void>): number {
    this.#isBusy = true;
    void work().then(() => {
      this.#isBusy = false;
      this.#deps.wake();
    });
    return NEVER;
  }
}
