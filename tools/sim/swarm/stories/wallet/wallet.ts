// The definitions of the wallet. They use `Math.random` and `Date.now`, throw halfway, and differ
// from process to process without a version.
import {
  type AnyDefinedMachine,
  defineMachine,
  type GivenContext,
  type MessageDone,
  type MessageFailed,
  type ReadOptions,
  type WaitOptions,
} from 'coxswain';
import { firstTables, textOfTables } from './large-tables.ts';
import { loseWrite } from './lost-writes.ts';
import type { WalletPlan } from './plan.ts';
import { constraints, FLAWS, invariants } from './wallet-rules.ts';
import {
  ACCOUNTS,
  accountOf,
  firstState,
  PARTS,
  SEATS,
  type Step,
  type View,
  viewOf,
  type WalletState,
} from './wallet-state.ts';

/** The code that one process starts with. */
export interface WalletCode {
  /** The number of the newest version. */
  readonly version: number;
  /** From 1 on, it has the command `give` and the timer `sooner`. Each moves other amounts. */
  readonly edition: number;
  /** The tag of its first state. */
  readonly tag: number;
  /** The log has the start of the versions up to this one, so `state` and `migrate` are broken. */
  readonly begun: number;
  /** True if `previous` is only a number. */
  readonly deletesPrevious: boolean;
  readonly migrating: (isBroken: boolean) => void;
}

/** `of` is the step that has enqueued it, and `view` is what that step saw. */
export interface Mail {
  readonly of: string;
  readonly view: View;
}

export interface WalletCalls {
  pay(id: string, options: WaitOptions): Promise<Step>;
  give?(id: string, options: WaitOptions): Promise<Step>;
  /** Adds a unique index that has duplicates, so it always fails. */
  breakIndex(id: string, options: WaitOptions): Promise<View>;
  /** A command that changes nothing. */
  look(id: string, options: WaitOptions): Promise<View>;
  view: {
    (input: undefined, options: ReadOptions): Promise<View>;
    watch(input: undefined, options: WaitOptions): AsyncIterable<View>;
  };
  all(): Promise<FinalState>;
}

export interface FinalState {
  readonly view: View;
  readonly steps: readonly Step[];
  readonly note: number;
  readonly padding: readonly string[];
  readonly largeTables: string;
}

interface Order extends Pick<Step, 'id' | 'kind'> {
  readonly outcome?: string;
  /** The probability that it throws on purpose. */
  readonly throws: number;
}

interface TimerInput {
  readonly of: string;
  readonly throws: boolean;
}

type Manner = Pick<WalletCode, 'edition'> &
  Pick<WalletPlan, 'hasArchive' | 'hasRules' | 'losesWrites' | 'story'>;

/** The ID of an effect has that of its cause, so this ends each chain of effects. */
const MAX_ID_LENGTH = 24;

export const timerIdOf = (step: string): string => `timer of ${step}`;
export const endIdOf = (step: string): string => `end of ${step}`;

export function walletOf(plan: WalletPlan, code: WalletCode): AnyDefinedMachine {
  let previous: AnyDefinedMachine | number | undefined;
  const manner = { ...plan, edition: code.edition };
  for (let at = 0; at < Math.min(plan.versions, code.version); at++) {
    const isBroken = at < code.begun;
    const tag = isBroken ? -1 : code.tag;
    const migrate = (state: WalletState, _from: number, context: GivenContext) => {
      code.migrating(isBroken);
      if (isBroken) throw new Error('migrate has run in a replay');
      if (at + 1 === plan.versions) state.tallies?.addIndex('n', 'n');
      takeStep(manner, state, { id: `v${at + 1}`, kind: 'migrate', throws: 0 }, context);
    };
    previous = defineMachine({
      ...partsFor(manner),
      ...(plan.hasRules && { constraints, invariants }),
      state: () => ({ ...firstState(tag, plan.padding), ...firstTables(plan, at + 1) }),
      ...(previous !== undefined && { previous: code.deletesPrevious ? at : previous }),
      ...(plan.migrations.includes(at + 1) && { migrate }),
    } as never) as AnyDefinedMachine;
  }
  return previous as AnyDefinedMachine;
}

function partsFor(manner: Manner): object {
  const pay = (state: WalletState, id: string, context: GivenContext) =>
    takeStep(manner, state, { id, kind: 'command', throws: 0.2 }, context);
  const breakIndex = (state: WalletState, id: string, context: GivenContext) => {
    const map = state.archive.size > 0 ? state.archive : state.steps;
    if (map.size <= ACCOUNTS) return viewOf(state);
    pay(state, id, context);
    (map as WalletState['archive']).addIndex('unique' as 'from', {
      fields: ['from'],
      unique: true,
    });
    return viewOf(state);
  };
  const later = (state: WalletState, { of, throws }: TimerInput, context: GivenContext) =>
    takeStep(manner, state, { id: timerIdOf(of), kind: 'timer', throws: Number(throws) }, context);
  const end = (kind: 'done' | 'failed', { of }: Mail, outcome: string): Order => ({
    id: endIdOf(of),
    kind,
    outcome,
    throws: 0.15,
  });
  const mail = {
    attempts: 2,
    retryDelayMs: 20,
    done: (state: WalletState, it: MessageDone<Mail, string>, context: GivenContext) =>
      takeStep(manner, state, end('done', it.input, it.result), context),
    failed: (state: WalletState, it: MessageFailed<Mail>, context: GivenContext) =>
      takeStep(manner, state, end('failed', it.input, it.error.message), context),
  };
  const all = (state: WalletState): FinalState => ({
    view: viewOf(state),
    steps: [...state.steps.values()],
    note: accountOf(state, 0).note,
    padding: [...state.padding],
    largeTables: textOfTables(state),
  });
  const isEdited = manner.edition > 0;
  return {
    commands: { pay, breakIndex, look: viewOf, ...(isEdited && { give: pay }) },
    timers: { later, ...(isEdited && { sooner: later }) },
    outbox: { mail },
    queries: { view: viewOf, all },
  };
}

/** The message of an error that it throws on purpose is what it saw at its start. */
function takeStep(manner: Manner, state: WalletState, order: Order, context: GivenContext): Step {
  const { edition, hasArchive } = manner;
  const { id, kind, outcome } = order;
  const { random } = Math;
  const below = (limit: number) => Math.floor(random() * limit);
  const before = viewOf(state);
  const throwsAt = random() < order.throws ? below(PARTS.length + 1) : undefined;
  const chore = random() < 0.04 ? 'index' : hasArchive && random() < 0.1 ? 'archive' : undefined;
  const step: Step = {
    id,
    kind,
    before,
    tag: random(),
    from: below(ACCOUNTS),
    to: below(ACCOUNTS),
    cents: 100 * edition + below(60),
    seat: below(SEATS),
    catches: kind !== 'command' || random() < 0.7,
    chore,
    index: context.index,
    timeMs: context.timeMs,
    wallMs: Date.now(),
    note: accountOf(state, 0).note,
    outcome,
    ...causeEffects(manner, state, { of: id, view: before }, { context, random }),
  };
  if (throwsAt !== undefined && manner.hasRules && edition > 0) return breakRule(state, step);
  if (throwsAt !== undefined && manner.losesWrites && edition > 0)
    return loseWrite(state, step, context);
  for (const part of PARTS.slice(0, throwsAt)) part(state, step);
  if (throwsAt === undefined || manner.story === 'careless') return step;
  throw Object.assign(new Error(JSON.stringify(before)), { data: id });
}

/** Where the first edition throws, a faulty release finishes the step and breaks a rule. */
function breakRule(state: WalletState, correct: Step): Step {
  const names = Object.keys(FLAWS);
  const step = { ...correct, flaw: names[correct.cents % names.length] as string };
  for (const part of PARTS) part(state, step);
  FLAWS[step.flaw]?.(state, step);
  return step;
}

function causeEffects(
  { edition }: Manner,
  state: WalletState,
  mail: Mail,
  { context, random }: { readonly context: GivenContext; readonly random: () => number },
): Pick<Step, 'cancelled' | 'message' | 'timer'> {
  const { of } = mail;
  const happens = (share: number) => of.length < MAX_ID_LENGTH && random() < share;
  const latest = happens(0.1) ? state.latestTimer : null;
  const cancelled = latest ? { of: latest.of, wasPending: context.cancel(latest.id) } : undefined;
  if (latest) state.latestTimer = null;
  let timer: Step['timer'];
  if (happens(0.2)) {
    const [delayMs, throws] = [400 * random() ** 2, random() < 0.3];
    const name = edition > 0 && random() < 0.1 ? 'sooner' : 'later';
    timer = { id: context.after(delayMs, name, { of, throws }), delayMs, throws };
    state.latestTimer = { of, id: timer.id };
  }
  const key = random() < 0.4 ? `k${Math.floor(3 * random())}` : undefined;
  const message = happens(0.2) ? { key, id: context.enqueue('mail', mail, { key }) } : undefined;
  return { cancelled, timer, message };
}
