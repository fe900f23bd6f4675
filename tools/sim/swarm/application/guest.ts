// The machine that one release adds, and that a later release leaves out or removes.
import { defineMachine } from '../../../../src/index.ts';

export interface GuestCalls {
  /** Resolves with the number of visits, this one included. */
  visit(): Promise<number>;
}

const DAY_MS = 86_400_000;

/** The timer of the first visit stays pending, so a removal has to discard it. */
export const Guest = defineMachine({
  state: () => ({ visits: 0 }),
  commands: {
    visit(guest, _: undefined, { after }) {
      if (guest.visits === 0) after(DAY_MS, 'leave');
      return ++guest.visits;
    },
  },
  timers: { leave() {} },
});
