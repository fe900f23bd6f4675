// What a leader does before it closes, while other members run other code.
//
// The problem: comparisons follow commands by half a second. If the last member with the earlier
// code left within that time, its successor would not know that its own state differs, and would
// answer from it.
//
// The rule: the leader logs no more calls, and has the members compare their machines. If they
// differ, it stays until they have its state or, for stand-ins, until the timers are held.
import { pause } from '../../../host/index.ts';
import { needsItsCode } from '../../rules/index.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import type { MachineChecks } from '../supervision/checks.ts';
import type { Comparisons } from '../supervision/comparisons.ts';
import type { SupervisionDeps } from '../supervision/dependencies.ts';
import type { Repairs } from '../supervision/repairs.ts';
import type { OutcomeComparisons } from './outcome-comparisons.ts';

export interface LastComparisonDeps extends SupervisionDeps {
  readonly checks: MachineChecks;
  readonly comparisons: Comparisons;
  readonly outcomes: Pick<OutcomeComparisons, 'culpritOf'>;
  readonly repairs: Repairs;
}

const PATIENCE_MS = 1000;
/** A difference may take as long again as this many encodings of the state. */
const ENCODINGS = 6;
const POLL_MS = 2;

/** It never rejects. The caller has stopped the calls of this machine. */
export async function compareBeforeClosing(
  deps: LastComparisonDeps,
  supervised: SupervisedMachine,
): Promise<void> {
  // A repair that was under way may have sent a state from before the last calls.
  if (await compareOnce(deps, supervised)) await compareOnce(deps, supervised);
}

/** Resolves with true if it has waited for a repair. */
async function compareOnce(
  deps: LastComparisonDeps,
  supervised: SupervisedMachine,
): Promise<boolean> {
  const { checks, clock, comparisons, node, outcomes, repairs, signal } = deps;
  const { name } = supervised;
  const after = node.status().last;
  const until = async (withinMs: number, isDone: () => boolean) => {
    const dueMs = clock.now() + withinMs;
    const leads = () => node.status().role === 'leader' && !signal.aborted;
    while (!isDone() && clock.now() < dueMs && leads()) await pause(clock, POLL_MS, signal);
  };
  await until(PATIENCE_MS, () => {
    // A check that was logged before this began counts as the one that was asked for.
    if (!comparisons.haveReported(name, [], after)) checks.hurryIfSmall(supervised);
    return comparisons.haveReported(name, runningVoters(deps), after);
  });
  const patienceMs = PATIENCE_MS + ENCODINGS * (supervised.measured?.tookMs ?? 0);
  const verdict = () => comparisons.verdictOn(name);
  const isCompared = () => (verdict()?.index ?? 0) > after && verdict()?.verdict.isWhole === true;
  const isSuspect = outcomes.culpritOf(name) !== undefined || comparisons.isUnequal(name);
  if (isSuspect && !needsItsCode(supervised.condition) && !isCompared()) {
    checks.hurry(name);
    await until(patienceMs, () => isCompared() || needsItsCode(supervised.condition));
  }
  if (needsItsCode(supervised.condition)) {
    await until(PATIENCE_MS, () => supervised.condition.timerTerm !== undefined);
    return false;
  }
  const isFinal = () => verdict()?.verdict.isWhole === true && !verdict()?.verdict.needsRecheck;
  if (verdict()?.verdict.needsRecheck === true) await until(patienceMs, isFinal);
  const { index = 0, verdict: last } = verdict() ?? {};
  if (last?.isUnequal !== true || last.source === undefined) return false;
  repairs.hurry(name);
  await until(patienceMs, () => comparisons.isOutdated(name, index));
  return true;
}

function runningVoters({ node, self }: SupervisionDeps): readonly string[] {
  const { electionTimeoutMs, followers, voters } = node.status();
  const isRunning = ({ id, silentMs, stranger }: (typeof followers)[number]) =>
    voters.includes(id) && !stranger && silentMs < electionTimeoutMs[0] / 2;
  return [self, ...followers.filter(isRunning).map(({ id }) => id)];
}
