// Compares everything that was observed with the steps in the final state.
//
// It repeats those steps on a plain state, which gives the view after each of them. Every result,
// error, query and message names the view that it saw, and that must be one of these.
import { isDeepStrictEqual } from 'node:util';
import type { PatchRecord } from '../../../../../src/machines/index.ts';
import { firstTables, textOfTables } from './large-tables.ts';
import type { WalletPlan } from './plan.ts';
import { endIdOf, type FinalState, type Mail, timerIdOf } from './wallet.ts';
import { firstState, PARTS, type Step, type View, viewOf } from './wallet-state.ts';

export type Outcome = 'confirmed' | 'threw' | 'not-applied' | 'unknown';

/** A command, a query, a scan or a live query. */
export interface Observation {
  readonly id: string;
  readonly kind: string;
  /** Commands with the same lane are applied in the order of their calls. */
  readonly lane: string | undefined;
  /** The number of steps that somebody had seen when it began. 0 if it may be stale. */
  readonly atLeast: number;
  outcome: Outcome;
  /** In the order in which they arrived. */
  readonly views: View[];
  /** The step that a command has returned. */
  step?: Step;
  /** The rows of a scan. */
  rows?: readonly Step[];
}

export interface HandlerRun extends Mail {
  readonly message: string;
  /** Its result, or the message of its error. */
  readonly outcome: string;
}

export interface History {
  readonly observations: readonly Observation[];
  readonly handlers: readonly HandlerRun[];
  /** By the value that a patch sets. */
  readonly patches: ReadonlyMap<number, Outcome>;
}

type Findings = Generator<string, void>;
type StepsById = ReadonlyMap<string, Step>;

export function* findingsIn(
  plan: WalletPlan,
  history: History,
  final: FinalState,
  patches: readonly PatchRecord[],
): Findings {
  const { steps } = final;
  const state = firstState((steps[0]?.before ?? final.view).tag, plan.padding);
  Object.assign(state, firstTables(plan, plan.versions));
  const views = [viewOf(state)];
  if (state.last.tag < 0) yield 'the first state is from a replay of state()';
  for (const step of steps) {
    if (step.flaw !== undefined) yield `step '${step.id}' ${step.flaw}, which breaks a rule`;
    yield* compare(`step '${step.id}'`, step.before, views.at(-1));
    for (const part of PARTS) part(state, step);
    views.push(viewOf(state));
  }
  yield* compare('the final state', final.view, views.at(-1));
  if (!isDeepStrictEqual(final.padding, state.padding)) yield 'the padding has changed';
  if (final.largeTables !== textOfTables(state)) yield 'a large table or its index is wrong';
  const byId = new Map(steps.map((step) => [step.id, step]));
  yield* judgeSteps(plan, steps, byId);
  yield* judgeTimers(steps, byId);
  yield* judgeMessages(steps, byId, history.handlers);
  yield* judgeObservations(history.observations, steps, byId, views);
  yield* judgePatches(history.patches, patches, final);
}

function* compare(who: string, seen: View, right: View | undefined): Findings {
  if (isDeepStrictEqual(seen, right)) return;
  const what = seen.tag === right?.tag ? 'other tables' : 'a state that was never committed';
  yield `${who} shows ${what}: ${JSON.stringify(seen)}, not ${JSON.stringify(right)}`;
}

function* judgeSteps(plan: WalletPlan, steps: readonly Step[], byId: StepsById): Findings {
  let previous: Step | undefined;
  for (const step of steps) {
    const { id, index, kind, timeMs } = step;
    if (byId.get(id) !== step) yield `step '${id}' is applied twice`;
    if (kind === 'migrate') continue;
    if (index <= (previous?.index ?? 0)) {
      yield `context.index does not increase at step '${id}': ${previous?.index}, ${index}`;
    }
    if (timeMs < (previous?.timeMs ?? 0)) yield `context.timeMs goes back at step '${id}'`;
    previous = step;
  }
  for (const version of plan.migrations) {
    if (!byId.has(`v${version}`)) yield `the migration to version ${version} is lost`;
  }
}

function* judgeTimers(steps: readonly Step[], byId: StepsById): Findings {
  const cancelledBy = new Map(steps.map((step) => [step.cancelled?.of, step]));
  const caused = new Set<Step | undefined>();
  let count = 0;
  for (const { id, kind, timeMs, timer } of steps) {
    if (timer === undefined) continue;
    if (timer.id !== ++count) yield `'${id}' has set timer ${timer.id}, which should be ${count}`;
    const fired = byId.get(timerIdOf(id));
    const cancel = cancelledBy.get(id);
    const mustFire = !timer.throws && cancel?.cancelled?.wasPending !== true;
    caused.add(fired);
    if (fired === undefined) {
      if (mustFire) yield `the timer of '${id}' is lost`;
      continue;
    }
    if (!mustFire) yield `the timer of '${id}' is applied, but has thrown or was cancelled`;
    if (kind !== 'migrate' && fired.timeMs < timeMs + timer.delayMs) {
      yield `the timer of '${id}' fires early`;
    }
    if (cancel !== undefined && cancel.before.number < fired.before.number) {
      yield `the timer of '${id}' was pending, but could not be cancelled`;
    }
  }
  const orphan = steps.find((step) => step.kind === 'timer' && !caused.has(step));
  if (orphan !== undefined) yield `no committed step has set the '${orphan.id}'`;
}

function* judgeMessages(
  steps: readonly Step[],
  byId: StepsById,
  handlers: readonly HandlerRun[],
): Findings {
  for (const { message, of, view } of handlers) {
    const step = byId.get(of);
    if (step?.message?.id !== message)
      yield `no committed step has enqueued the message of '${of}'`;
    yield* compare(`the message of '${of}'`, view, step?.before);
  }
  const ids = new Set<string>();
  const latestEnd = new Map<string | undefined, number>();
  for (const { id, message } of steps) {
    if (message === undefined) continue;
    if (ids.has(message.id)) yield `two messages have the ID ${message.id}`;
    ids.add(message.id);
    const end = byId.get(endIdOf(id));
    if (!handlers.some(({ of, outcome }) => of === id && outcome === end?.outcome)) {
      yield `the message of '${id}' has not ended with what a handler gave`;
    }
    const number = end?.before.number ?? 0;
    if (message.key !== undefined && number < (latestEnd.get(message.key) ?? 0)) {
      yield `the message of '${id}' overtakes another with its key`;
    }
    latestEnd.set(message.key, number);
  }
}

function* judgeObservations(
  observations: readonly Observation[],
  steps: readonly Step[],
  byId: StepsById,
  views: readonly View[],
): Findings {
  const latestOfLane = new Map<string | undefined, number>();
  for (const { atLeast, id, kind, lane, outcome, rows, step, views: seen } of observations) {
    const who = `${kind} '${id}'`;
    const applied = byId.get(id);
    if (step !== undefined && !isDeepStrictEqual(step, applied)) {
      yield `${who} was confirmed, but is ${applied ? 'applied in another way' : 'lost'}`;
    }
    const mayBeApplied = step !== undefined || (outcome === 'unknown' && kind !== 'breakIndex');
    if (applied !== undefined && !mayBeApplied) yield `${who} is applied, but was ${outcome}`;
    if (rows !== undefined && !isDeepStrictEqual(rows, steps.slice(0, rows.length))) {
      yield `${who} shows a state that was never committed`;
    }
    if (rows !== undefined && rows.length < atLeast) yield `${who} is stale`;
    if (applied !== undefined && applied.before.number < atLeast) yield `${who} is applied early`;
    let least = atLeast;
    for (const view of seen) {
      yield* compare(who, view, views[view.number]);
      if (view.number < least) yield `${who} is stale: it shows step ${view.number}, not ${least}`;
      least = view.number;
    }
    if (lane === undefined || seen.length === 0) continue;
    if (least < (latestOfLane.get(lane) ?? 0)) yield `${who} has overtaken an earlier call`;
    latestOfLane.set(lane, least + Number(step !== undefined));
  }
}

/** A command logs the whole row of an account, so a stale change set would undo a patch. */
function* judgePatches(
  told: History['patches'],
  patches: readonly PatchRecord[],
  final: FinalState,
): Findings {
  const notes = [0, ...patches.map(({ value }) => Number(value))];
  for (const [value, outcome] of told) {
    const isListed = notes.includes(value);
    if (outcome !== 'unknown' && isListed !== (outcome === 'confirmed')) {
      yield `patch ${value} was ${outcome}, but is ${isListed ? 'listed' : 'lost'}`;
    }
  }
  for (const [at, { old, value }] of patches.entries()) {
    if (Number(old) !== notes[at]) yield `patch ${value} has found an earlier patch undone`;
  }
  let seen = 0;
  for (const { id, note } of final.steps) {
    if (notes.indexOf(note) < seen) yield `step '${id}' shows the note ${note}, which is stale`;
    seen = notes.indexOf(note);
  }
  if (final.note !== notes.at(-1)) yield `patch ${notes.at(-1)} was undone`;
}
