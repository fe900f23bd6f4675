// The promises of changing-machines.md about a held release, and about a machine that leaves.
import { type History, NEVER } from '../history.ts';
import { type Finding, seconds } from './check.ts';
import { beyondHealingFromMs } from './excuses.ts';

export function* versionIsHeld({ rollbackSteps }: History): Iterable<Finding> {
  for (const step of rollbackSteps) {
    if (step.type !== 'held' || step.active <= step.before) continue;
    yield ['started', `version ${step.active} has become active without an operator`];
  }
}

export function* machineCanLeave(history: History): Iterable<Finding> {
  const steps = history.rollbackSteps;
  const visits = steps.flatMap((step) => (step.type === 'visit' ? step : []));
  let most = 0;
  for (const [at, { endMs, startMs, visits: count }] of visits.entries()) {
    if (count === undefined) continue;
    const when = `at ${seconds(endMs)}, a call gave ${count} after ${most}`;
    if (count <= most) yield ['data lost', when];
    if (count > at + 1) yield ['applied twice', when];
    most = Math.max(most, count);
    for (const span of steps) {
      if (span.type !== 'absent' && span.type !== 'removed') continue;
      if (startMs > span.startMs && endMs < span.endMs) yield [`call while ${span.type}`, when];
    }
  }
  for (const step of steps) {
    if (step.type === 'removal' && step.isDone && !step.wasAllowed) {
      yield ['removed too early', 'the machine was removed without null, or with a pending timer'];
    }
    if (step.type === 'stuck' && beyondHealingFromMs(history) === NEVER) {
      yield ['stuck', `the operator has waited in vain until ${step.what}`];
    }
  }
}
