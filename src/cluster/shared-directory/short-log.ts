// Keeps the log after the last snapshot short, because a takeover replays it while all calls wait.
//
// A node takes a snapshot after 100,000 entries, whose replay takes seconds. Counting fewer would
// write a large state over and over. So this takes one after a few thousand, and then pauses for a
// multiple of the time that it took: a small state is saved often, and a large one seldom.
import type { Clock, Logger } from '../../contracts/index.ts';
import { PAUSE_FACTOR } from '../../machines/hosting/supervision/dependencies.ts';
import type { MemberNode } from '../member/member-proposer.ts';

export type SnapshotNode = Pick<MemberNode, 'status' | 'takeSnapshot'>;

const MAX_ENTRIES = 2000;
/** A process manager does not wait long for a process to close. */
const LEAVING_MS = 1000;
const LONGEST_MS = 3_600_000;

export class ShortLog {
  readonly #node: SnapshotNode;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #logger: Logger;
  /** One entry may hold many writes of keys, so those count too. */
  readonly #keys: { readonly revision: number };
  #savedRevision: number;
  #notBeforeMs = 0;
  #lastWarning = '';

  constructor(
    node: SnapshotNode,
    keys: { readonly revision: number },
    clock: Pick<Clock, 'now'>,
    logger: Logger,
  ) {
    this.#keys = keys;
    this.#savedRevision = keys.revision;
    this.#node = node;
    this.#clock = clock;
    this.#logger = logger;
  }

  /** Call it at intervals. It never rejects. */
  async step(signal: AbortSignal): Promise<void> {
    const startMs = this.#clock.now();
    if (startMs < this.#notBeforeMs || !this.#isLonger(MAX_ENTRIES)) return;
    this.#notBeforeMs = Number.POSITIVE_INFINITY;
    this.#savedRevision = this.#keys.revision;
    await this.#node.takeSnapshot({ signal, timeoutMs: LONGEST_MS }).catch((err: unknown) => {
      if (signal.aborted || String(err) === this.#lastWarning) return;
      this.#lastWarning = String(err);
      this.#logger.warn({ err }, 'no snapshot was taken, so a takeover will take longer');
    });
    const nowMs = this.#clock.now();
    this.#notBeforeMs = nowMs + PAUSE_FACTOR * (nowMs - startMs);
  }

  /** Call it while the member still serves. If it fails, the successor replays the log. */
  async beforeLeaving(): Promise<void> {
    if (!this.#isLonger(MAX_ENTRIES / 4)) return;
    await this.#node.takeSnapshot({ timeoutMs: LEAVING_MS }).catch(() => undefined);
  }

  #isLonger(entries: number): boolean {
    const { applied, running, snapshot } = this.#node.status();
    const writes = this.#keys.revision - this.#savedRevision;
    return running && Math.max(applied - (snapshot?.index ?? 0), writes) > entries;
  }
}
