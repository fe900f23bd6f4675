// The state of the wallet, and what one step does to it. The machine draws a step at random, and
// stores it in the state. So the judge can repeat all steps on a plain state of its own.
import { CoxswainError, LargeMap } from 'coxswain';
import { changeTables, type LargeTables } from './large-tables.ts';
import type { Padding } from './plan.ts';

export type StepKind = 'command' | 'timer' | 'done' | 'failed' | 'migrate';

/** What a reader has seen. No two states have the same `tag`, even if one was never committed. */
export interface View {
  /** The number of steps so far. */
  readonly number: number;
  readonly tag: number;
  /** The contents of all small tables, in their order. */
  readonly tables: string;
}

export interface Step {
  readonly id: string;
  readonly kind: StepKind;
  readonly before: View;
  readonly tag: number;
  readonly from: number;
  readonly to: number;
  readonly cents: number;
  readonly seat: number;
  /** If false, the step fails when its seat breaks the unique index. */
  readonly catches: boolean;
  /** Adds or drops an index, or fills the archive. */
  readonly chore: 'index' | 'archive' | undefined;
  /** How the step breaks a rule, so that it must never be committed. */
  readonly flaw?: string;
  readonly index: number;
  readonly timeMs: number;
  readonly wallMs: number;
  /** The note of the first account, which only an operator changes. */
  readonly note: number;
  /** For `done` and `failed`: the result of the handler, or the message of its error. */
  readonly outcome: string | undefined;
  readonly timer:
    | { readonly id: number; readonly delayMs: number; readonly throws: boolean }
    | undefined;
  /** `of` is the step that has set the timer. */
  readonly cancelled: { readonly of: string; readonly wasPending: boolean } | undefined;
  readonly message: { readonly id: string; readonly key: string | undefined } | undefined;
}

export interface WalletState extends LargeTables {
  last: { number: number; tag: number };
  accounts: Map<string, { cents: number; note: number }>;
  marks: Map<string, number>;
  queue: number[];
  seats: LargeMap<{ seat: number; number: number }>;
  steps: LargeMap<Step, 'from'>;
  archive: LargeMap<{ from: number }>;
  isIndexed: boolean;
  latestTimer: { readonly id: number; readonly of: string } | null;
  padding: string[];
}

export const ACCOUNTS = 4;
export const SEATS = 5;
/** An index of so many rows is built in slices. */
const ARCHIVE_ROWS = 4200;
const MAX_QUEUE = 5;
const PADDING: Readonly<Record<Padding, readonly string[]>> = {
  none: [],
  chunks: Array.from({ length: 12 }, (_, at) => `${at}`.padEnd(1000)),
  slices: Array.from({ length: 17_000 }, (_, at) => `${at % 7}`),
};

export function firstState(tag: number, padding: Padding): WalletState {
  const accounts = Array.from({ length: ACCOUNTS }, (_, at) => `a${at}`);
  return {
    last: { number: 0, tag },
    accounts: new Map(accounts.map((name) => [name, { cents: 100, note: 0 }])),
    marks: new Map(),
    queue: [],
    seats: new LargeMap([], { indexes: { seat: { fields: ['seat'], unique: true } } }),
    steps: new LargeMap(),
    archive: new LargeMap(),
    isIndexed: false,
    latestTimer: null,
    padding: [...PADDING[padding]],
  };
}

export function accountOf(state: WalletState, at: number): { cents: number; note: number } {
  return state.accounts.get(`a${at}`) as { cents: number; note: number };
}

/** The parts of a step, in order. A step that throws halfway runs only some of them. */
export const PARTS: readonly ((state: WalletState, step: Step) => unknown)[] = [
  (state, { cents, from }) => (accountOf(state, from).cents -= cents),
  moveMarks,
  moveQueue,
  takeSeat,
  (state, step) => {
    doChore(state, step);
    if (step.kind !== 'migrate') changeTables(state, step.before.number, step.cents);
  },
  (state, { cents, to }) => (accountOf(state, to).cents += cents),
  (state, step) => state.steps.set(keyOfStep(step), step),
  (state, { before, tag }) => (state.last = { number: before.number + 1, tag }),
];

export function viewOf(state: WalletState): View {
  const { accounts, archive, last, marks, padding, queue, seats, steps } = state;
  const newest = { index: 'from', equals: 0, reverse: true, limit: 1 } as const;
  const tables = [
    Array.from(accounts.values(), ({ cents }) => cents),
    [...marks],
    [...queue],
    [...seats.keys()],
    Array.from(seats.range({ index: 'seat' }), ([holder, { number }]) => `${holder}:${number}`),
    state.isIndexed ? Array.from(steps.range(newest), ([key]) => key) : 'no index',
    state.isIndexed ? Array.from(archive.range(newest), ([key]) => key) : 'no index',
    [steps.size, archive.size, padding.length],
  ];
  return { number: last.number, tag: last.tag, tables: tables.join(' | ') };
}

/** A key that is deleted and set again moves to the end. */
function moveMarks({ marks }: WalletState, { before, from, to }: Step): void {
  if (!marks.delete(`m${from}`) || from < to) marks.set(`m${from}`, before.number);
  if (marks.has(`m${to}`)) marks.set(`m${to}`, before.number);
}

function moveQueue({ queue }: WalletState, { before, from, seat, to }: Step): void {
  if (from === to) queue.splice(seat, 1, before.number, seat);
  else queue.push(before.number);
  while (queue.length > MAX_QUEUE) queue.shift();
}

function takeSeat({ seats }: WalletState, { before, catches, from, seat, to }: Step): void {
  if (from === to && seat === 0) seats.clear();
  seats.delete(`a${to}`);
  try {
    seats.set(`a${from}`, { seat, number: before.number });
  } catch (error) {
    if (!(catches && error instanceof CoxswainError)) throw error;
  }
}

function doChore(state: WalletState, { chore }: Step): void {
  const { archive, steps } = state;
  if (chore === 'archive') {
    for (let at = archive.size; at < ARCHIVE_ROWS; at++) archive.set(`r${at}`, { from: at % 7 });
  } else if (chore === 'index') {
    state.isIndexed = state.isIndexed
      ? !(steps.dropIndex('from') && archive.dropIndex('from'))
      : steps.addIndex('from', 'from') && archive.addIndex('from', 'from');
  }
}

export function keyOfStep({ before }: Step): string {
  return String(before.number + 1).padStart(5, '0');
}
