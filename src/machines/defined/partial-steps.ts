// Warns about a step that has thrown halfway in a machine that logs commands, where its changes
// stay. Changes to plain values go unnoticed, because finding them would slow down every step.
import { indexScope, writeCount } from './large-map/index-scope.ts';
import type { StepEffects } from './step-effects.ts';

type Effects = Pick<StepEffects, 'messages' | 'timers'>;

/** Increases with each change to a `LargeMap`, each new timer and each new message. */
export function changeCountOf({ messages, timers }: Effects): number {
  return writeCount() + timers.lastId + messages.lastNumber;
}

/** Call it when a step has thrown. `countBefore` is what `changeCountOf` returned at its start. */
export function warnIfPartial(
  kind: 'command' | 'message' | 'query' | 'timer',
  name: string,
  effects: Effects,
  countBefore: number,
): void {
  if (kind === 'query' || changeCountOf(effects) === countBefore) return;
  const step = kind === 'message' ? `outbox.${name}` : `the ${kind} '${name}'`;
  const message =
    `${step} threw after it had changed a LargeMap, set a timer or enqueued a message, and those ` +
    'changes stay. To undo them at a throw, release a definition with transactional: true, which ' +
    'needs openCluster. Otherwise check first and change afterwards';
  indexScope()?.warn(`partial ${step}`, message);
}
