// The definition with which a member keeps a defined machine that its build lacks. It has no
// functions, and treats every version as deleted, so it only applies logged changes.
import { checkDefinition, DEFINITION } from '../definition/check-definition.ts';
import type { AnyDefinedMachine } from '../definition/definition.ts';
import { TransactionalMachine } from './transactional-machine.ts';

/** The highest version that `defineMachine` accepts. */
const LAST_VERSION = 0xffff;

export function createStandIn(): AnyDefinedMachine {
  const checked = checkDefinition({ state: () => ({}), commands: {}, previous: LAST_VERSION - 1 });
  const reader = { command: refuse, outbox: refuse, tick: refuse };
  const create = () => new TransactionalMachine(checked, reader);
  return { version: LAST_VERSION, create, [DEFINITION]: checked } as unknown as AnyDefinedMachine;
}

function refuse(): never {
  throw new Error('this build lacks the machine, so it cannot replay its commands');
}
