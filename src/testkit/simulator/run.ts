// One run from beginning to end: a time with faults, then a calm in which the cluster must recover,
// and finally a check of what clients saw.
import { assert } from '../../lib/assert.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import { checkLinearizable, type History, type LinearizableReport } from '../checkers/index.ts';
import { checkRecovery } from './judge/recovery.ts';
import type { Mark } from './marks/mark-labels.ts';
import type { Plan } from './plan/plan.ts';
import type { Only } from './plan/simulate-options.ts';
import { type Subject, SubjectError } from './plan/subject.ts';
import { show } from './show.ts';
import type { Witness } from './witness.ts';
import type { Struck } from './world/injector.ts';
import { Simulation } from './world/simulation.ts';

/** The result of a simulated run. */
export interface RunReport<C = unknown, R = unknown> {
  readonly plan: Plan;
  readonly events: number;
  readonly simulatedMs: number;
  /** A hash of everything that happened. It is equal for equal runs. */
  readonly hash: number;
  /** The number of commands that a client was told are committed. */
  readonly acknowledged: number;
  readonly faults: readonly Struck[];
  /** The situations that came up, and how often. */
  readonly marks: ReadonlyMap<Mark, number>;
  /** What clients did and saw, in the order of their calls. */
  readonly history: History<C, R>;
  /** The ids of the calls in `history`. */
  readonly calls: readonly string[];
  /** The verdict of the model; undefined without a model, and when another rule was broken. */
  readonly verdict: LinearizableReport<C, R>['verdict'] | undefined;
  /** The committed commands, in the order of the log. */
  readonly committed: readonly C[];
  /** The rule that was broken; undefined if there was none. */
  readonly violation: Violation | undefined;
}

/** An invariant that a simulated run has broken. */
export interface Violation {
  /**
   * When the rule was broken. `faults`: while there were faults. `calm`: after them. `clients`: in
   * what clients saw.
   */
  readonly phase: 'faults' | 'calm' | 'clients';
  readonly message: string;
  readonly atMs: number;
  readonly error: unknown;
}

/** The most steps of the model for one key. A history that needs more stays undecided. */
const MAX_MODEL_STEPS = 200_000;

/** Throws SubjectError when the subject cannot be simulated. */
export function run<C, R, M>(
  plan: Plan,
  subject: Subject<C, R, M>,
  only: Only,
  witness?: Witness,
): RunReport<C, R> {
  const simulation = new Simulation(plan, subject, only, witness);
  const { clients, referee } = simulation;
  let phase: Violation['phase'] = 'faults';
  let history: History<C, R> | undefined;
  let verdict: RunReport['verdict'];
  let violation: Violation | undefined;
  try {
    simulation.runUntil(plan.durationMs * 1000);
    referee.checkLogs();
    phase = 'calm';
    checkRecovery(simulation);
    phase = 'clients';
    clients.check(referee.committed);
    history = clients.history(referee.committed, true);
    verdict = judge(history, subject);
  } catch (error) {
    if (error instanceof SubjectError) throw error;
    const message = messageOf(error);
    violation = { phase, message, atMs: simulation.nowUs / 1000, error };
  }
  const commands = referee.committed.filter(({ serial }) => serial > 0);
  return {
    plan,
    events: simulation.events,
    simulatedMs: simulation.nowUs / 1000,
    hash: simulation.hash,
    acknowledged: clients.acknowledged,
    faults: simulation.injector.struck,
    marks: simulation.marks,
    history: history ?? clients.history(referee.committed, false),
    verdict,
    calls: clients.calls.map(({ id }) => id),
    committed: commands.map(({ serial }) => clients.commandOf(serial)),
    violation,
  };
}

function judge<C, R, M>(history: History<C, R>, { model }: Subject<C, R, M>): RunReport['verdict'] {
  if (model === undefined) return undefined;
  const report = askModel(() => checkLinearizable(history, model, { maxSteps: MAX_MODEL_STEPS }));
  if (report.verdict !== 'not-linearizable') return report.verdict;
  const { input, output } = report.unexplained;
  assert(false, `Linearizability: nothing explains the answer ${show(output)} to ${show(input)}`);
}

function askModel<T>(ask: () => T): T {
  try {
    return ask();
  } catch (cause) {
    throw new SubjectError(`simulate: the model throws: ${messageOf(cause)}`, { cause });
  }
}
