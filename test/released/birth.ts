// The machines in kv-11.tar.gz.
import { defineMachine } from 'coxswain';

const Dice = defineMachine({
  state: () => ({ rolls: [] as number[] }),
  commands: { roll: (state, _: undefined, { random }) => state.rolls.push(random()) },
  queries: { all: ({ rolls }) => rolls },
});

export const machines = { left: Dice, right: Dice };
