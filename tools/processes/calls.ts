// How a load records its calls, and how a judge reads them. It uses nothing from src.
import type { Stamped } from './journal.ts';

export type Outcome = 'confirmed' | 'not-applied' | 'unknown';

/** It is written before the call is made. */
export type Call<Details> = Details & { readonly type: 'call'; readonly id: string };

/** A call without an ending has an unknown outcome. */
export interface Ending {
  readonly type: 'ending';
  readonly id: string;
  readonly outcome: Outcome;
  readonly code?: string | undefined;
  readonly error?: string | undefined;
  /** The log index of a confirmed call, if its result has one. */
  readonly index?: number | undefined;
}

type CallResult = Omit<Ending, 'id' | 'type'>;

/** `endedMs` is Infinity for a call that has not ended. */
export type Ended<Details> = Stamped<Call<Details>> & CallResult & { readonly endedMs: number };

export class CallRecorder<Details> {
  readonly #process: string;
  readonly #journal: (entry: Call<Details> | Ending) => void;
  #count = 0;

  constructor(process: string, journal: (entry: Call<Details> | Ending) => void) {
    this.#process = process;
    this.#journal = journal;
  }

  /** No other process of the run returns the same id. */
  nextId(): string {
    return `${this.#process}.${++this.#count}`;
  }

  /** Records a call whose outcome this process never learns, and returns its id. */
  begin(details: Details, id: string = this.nextId()): string {
    this.#journal({ ...details, type: 'call', id });
    return id;
  }

  async make(
    details: Details,
    call: (id: string) => Promise<unknown>,
    id: string = this.nextId(),
  ): Promise<CallResult> {
    this.begin(details, id);
    let result: CallResult;
    try {
      result = { outcome: 'confirmed', index: Object(await call(id)).index };
    } catch (thrown) {
      const { code = String(thrown), message: error, outcome } = Object(thrown);
      result = { outcome: outcome === 'not-applied' ? outcome : 'unknown', code, error };
    }
    this.#journal({ ...result, type: 'ending', id });
    return result;
  }
}

export function endedCalls<Details>(
  journal: readonly { readonly type: string }[],
): readonly Ended<Details>[] {
  const lines = journal as readonly Stamped<Call<unknown> | Ending>[];
  const endings = new Map(lines.flatMap((one) => (one.type === 'ending' ? [[one.id, one]] : [])));
  return lines.flatMap((call) => {
    if (call.type !== 'call') return [];
    const ending = endings.get(call.id);
    return [
      {
        outcome: 'unknown',
        ...ending,
        ...call,
        endedMs: ending?.atMs ?? Infinity,
      } as Ended<Details>,
    ];
  });
}

/** A confirmed call is applied once, a refused one never, and any other at most once. */
export function fitsOutcome(outcome: Outcome, timesApplied: number): boolean {
  return timesApplied === 0
    ? outcome !== 'confirmed'
    : timesApplied === 1 && outcome !== 'not-applied';
}

/** Prints the outcomes by kind. `more` adds columns. */
export function printCalls<One extends Ended<{ readonly kind: string }>>(
  calls: readonly One[],
  more?: (ofKind: readonly One[]) => object,
): void {
  const rows = [...Map.groupBy(calls, ({ kind }) => kind)].map(([kind, own]) => {
    const row = { confirmed: 0, 'not-applied': 0, unknown: 0, ...more?.(own) };
    for (const { outcome } of own) row[outcome]++;
    return [kind, row];
  });
  console.table(Object.fromEntries(rows));
}
