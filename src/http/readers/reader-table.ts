// The readers of `live` that have reported to this member lately. They are kept only in memory.
import type { Clock, MemberId } from '../../contracts/index.ts';
import { type ReaderReport, reportedKeys } from '../protocol/index.ts';

export interface HeardReader extends ReaderReport {
  /** The name of its token, if it has one. */
  readonly token?: string | undefined;
  /** The time since its last report. */
  readonly ageMs: number;
}

export interface HeardReaders {
  readonly readers: readonly HeardReader[];
  readonly isTruncated: boolean;
}

/** The way to the tables of the other members. */
export interface ReaderPeers {
  /** Resolves with undefined if that member does not answer. */
  ask(member: MemberId, namespace: string): Promise<HeardReaders | undefined>;
}

export interface ServedReaders {
  readonly table: ReaderTable;
  readonly peers?: ReaderPeers | undefined;
}

/** One token may use half of the table. */
export const MAX_READERS = 20_000;
const KEEP_MS = 10_000;
const SWEEP_EVERY_MS = 1000;

export class ReaderTable {
  readonly #clock: Pick<Clock, 'now'>;
  readonly #own: () => readonly ReaderReport[];
  /** By token and then by ID, so that no token can replace the reader of another one. */
  readonly #heard = new Map<
    string | undefined,
    Map<string, { report: ReaderReport; atMs: number }>
  >();
  #size = 0;
  #sweptMs = Number.NEGATIVE_INFINITY;
  #overflowMs = Number.NEGATIVE_INFINITY;

  /** `own` returns the readers in the member's own process. */
  constructor(clock: Pick<Clock, 'now'>, own: () => readonly ReaderReport[] = () => []) {
    this.#clock = clock;
    this.#own = own;
  }

  note(token: string | undefined, sent: ReaderReport): void {
    const atMs = this.#clock.now();
    if (atMs - this.#sweptMs >= SWEEP_EVERY_MS) this.#sweep(atMs);
    // Further fields could have any size.
    const { id, isStale, name, namespace, revision, source } = sent;
    const { missingKeys = [], missingCount = missingKeys.length } = sent;
    const ignored = reportedKeys([...sent.ignored, ...missingKeys]);
    const ignoredCount = sent.ignoredCount + missingCount;
    const report = { id, namespace, name, source, revision, isStale, ignored, ignoredCount };
    const ofToken = this.#heard.get(token) ?? new Map();
    if (!ofToken.has(id)) {
      if (this.#size >= MAX_READERS || ofToken.size >= MAX_READERS / 2) {
        this.#overflowMs = atMs;
        return;
      }
      this.#size++;
    }
    this.#heard.set(token, ofToken.set(id, { report, atMs }));
  }

  list(namespace: string): HeardReaders {
    const nowMs = this.#clock.now();
    this.#sweep(nowMs);
    const own = this.#own().filter((report) => report.namespace === namespace);
    const readers = own.map((report): HeardReader => ({ ...report, ageMs: 0 }));
    for (const [token, ofToken] of this.#heard) {
      for (const { atMs, report } of ofToken.values()) {
        if (report.namespace !== namespace) continue;
        readers.push({ ...report, token, ageMs: Math.round(nowMs - atMs) });
      }
    }
    return { readers, isTruncated: nowMs - this.#overflowMs < KEEP_MS };
  }

  /** The reports of all namespaces. */
  all(): readonly ReaderReport[] {
    this.#sweep(this.#clock.now());
    const heard = [...this.#heard.values()].flatMap((ofToken) => [...ofToken.values()]);
    return [...this.#own(), ...heard.map(({ report }) => report)];
  }

  #sweep(nowMs: number): void {
    this.#sweptMs = nowMs;
    this.#size = 0;
    for (const [token, ofToken] of this.#heard) {
      for (const [id, { atMs }] of ofToken) if (nowMs - atMs >= KEEP_MS) ofToken.delete(id);
      if (ofToken.size === 0) this.#heard.delete(token);
      this.#size += ofToken.size;
    }
  }
}
