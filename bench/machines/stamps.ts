// A machine that holds the time of its last command, by a clock that all processes share.
import { type DefinedMachine, defineMachine } from 'coxswain';

interface StampState {
  atMs: number;
}

export const sharedNowMs = (): number => Number(process.hrtime.bigint()) / 1e6;

const commands = {
  stamp(state: StampState, atMs: number): void {
    state.atMs = atMs;
  },
};
/** The input only makes queries differ. */
const queries = { last: (state: StampState, _watcher: number): number => state.atMs };

export const Stamps: DefinedMachine<typeof commands, typeof queries> = defineMachine({
  state: () => ({ atMs: 0 }),
  commands,
  queries,
});
