// Logs the conflicts that need a person's attention, and the eviction of losers. A split between
// sites may end in thousands of them, so each message appears at a limited rate.
import { NO_BASE } from '../../conflicts/internal.ts';
import type { Clock, Logger } from '../../contracts/index.ts';
import { siteNameOf } from '../../versions/index.ts';
import { type ConflictRecord, EQUAL_CONTENTS, isOpenOutcome } from './stored-conflict.ts';

const LINES_PER_MINUTE = 10;
const MINUTE_MS = 60_000;
const MAX_FIELDS = 10;

const MESSAGES = {
  failed:
    'the resolver could not decide a conflict, so the key differs between sites; decide it with ' +
    'ConflictStore.resolve',
  deferred: 'the resolver has left a conflict open for a person to decide',
  guessed:
    'a decision about a conflict had to guess whether fields were removed or changed; check them ' +
    'against both sides in its record',
  unmerged:
    'two values were not merged because their common ancestor is missing, so the changes of one ' +
    'side are only in the record of the conflict; defaultMerge needs no ancestor, also for lists',
  equal:
    'two sites have made the same change, which counts once although the resolver would decide ' +
    "otherwise; to ask the resolver, use a ConflictDetector with equalContents: 'conflict'",
  evicted:
    'records of resolved conflicts were evicted, and their losing writes are gone; to keep more, ' +
    'raise maxConflicts or maxConflictBytes',
  stillOpen: 'conflicts are open, so their keys differ between sites; use ConflictStore.resolve',
} as const;

type ConflictMessage = keyof typeof MESSAGES;

export class ConflictLog {
  readonly #logger: Logger;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #minutes = new Map<
    ConflictMessage,
    { sinceMs: number; lines: number; omitted: number }
  >();
  /** The namespaces that have had their warning about equal contents. */
  readonly #warned = new Set<string>();

  constructor(logger: Logger, clock: Pick<Clock, 'now'>) {
    this.#logger = logger;
    this.#clock = clock;
  }

  /** Call it for each record that is written. Only the first version of a record is logged. */
  recorded({ by, conflict, guesses, isFailed, openedAt, outcome, reason }: ConflictRecord): void {
    if (openedAt !== undefined) return;
    const { key, namespace, source } = conflict;
    const about = { namespace, key, peer: siteNameOf(source.stamp.dot.site), resolver: by, reason };
    if (isOpenOutcome(outcome)) {
      this.#log(outcome === 'deferred' && isFailed !== true ? 'deferred' : 'failed', about);
    } else if (guesses !== undefined) {
      this.#log('guessed', { ...about, fields: guesses.slice(0, MAX_FIELDS) });
    } else if (reason === NO_BASE) {
      this.#log('unmerged', about);
    } else if (by === EQUAL_CONTENTS && !this.#warned.has(namespace)) {
      this.#warned.add(namespace);
      this.#log('equal', about);
    }
  }

  /** `total` counts all evictions in the namespace so far. */
  evicted(namespace: string, count: number, total: number): void {
    this.#log('evicted', { namespace, count, total });
  }

  openAtStart(count: number): void {
    this.#log('stillOpen', { count });
  }

  #log(kind: ConflictMessage, fields: Readonly<Record<string, unknown>>): void {
    const nowMs = this.#clock.now();
    const minute = this.#minutes.get(kind) ?? { sinceMs: nowMs, lines: 0, omitted: 0 };
    this.#minutes.set(kind, minute);
    if (nowMs - minute.sinceMs >= MINUTE_MS) Object.assign(minute, { sinceMs: nowMs, lines: 0 });
    if (++minute.lines > LINES_PER_MINUTE) return void minute.omitted++;
    const all = minute.omitted === 0 ? fields : { ...fields, omitted: minute.omitted };
    minute.omitted = 0;
    this.#logger[kind === 'deferred' ? 'info' : 'warn'](all, MESSAGES[kind]);
  }
}
