// A machine whose state has the types that differ between realms: a Map, a Set and bytes.
import { defineMachine } from 'coxswain';

export const Tickets = defineMachine({
  state: () => ({ last: 0, owners: new Map(), runs: new Set(), repeatedRuns: 0 }),
  commands: {
    next: (state, owner) => {
      state.owners.set(++state.last, owner);
      return { ticket: state.last, edition: 'first edition' };
    },
    ran: (state, dueAt) => {
      if (state.runs.has(dueAt)) state.repeatedRuns++;
      state.runs.add(dueAt);
    },
  },
  queries: {
    owner: (state, ticket) => state.owners.get(ticket),
    repeatedRuns: (state) => state.repeatedRuns,
  },
});
