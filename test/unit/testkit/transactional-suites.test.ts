// The testkit with transactional machines, whose commands need not be deterministic.
import { randomUUID } from 'node:crypto';
import { defineMachine, LargeMap, partsOf } from 'coxswain';
import { releaseSuite, simulate, stateMachineSuite } from 'coxswain/testkit';
import { expect, test } from 'vitest';

const ticketsWith = (more = {}) =>
  defineMachine({
    state: () => ({ tickets: new Map(), history: new LargeMap() }),
    commands: {
      take({ history, tickets }, name, context) {
        tickets.set(name, { lot: Math.random(), at: Date.now() });
        history.set(`${context.index}`, name);
        context.after(150, 'expire', name);
        return context.index;
      },
      share: ({ tickets }, _, __, row = {}) => void tickets.set('x', row).set('y', row),
    },
    queries: { all: ({ tickets }) => tickets },
    timers: { expire: ({ tickets }, name) => void tickets.delete(name) },
    ...more,
  });
const runAll = async (cases) => {
  for (const { run } of cases) await run();
};

test.each([true, false])('stateMachineSuite accepts random values; queries: %s', async (asks) => {
  const First = ticketsWith({ transactional: true });
  const earlier = partsOf(First);
  const Tickets = defineMachine({
    ...earlier,
    previous: First,
    transactional: true,
    state: () => ({ ...earlier.state(), id: randomUUID() }),
    migrate: (state) => ({ ...state, id: randomUUID() }),
    commands: { ...earlier.commands, renew: (state) => (state.id = randomUUID()) },
  });
  const commands = [
    Tickets.call('take', 'ann'),
    Tickets.call('renew'),
    Tickets.call('take', 'bob'),
  ];
  const samples = { commands, refused: [Tickets.call('share')] };
  const cases = stateMachineSuite(
    Tickets.create,
    asks ? { ...samples, queries: [Tickets.call('all')] } : samples,
  );
  await expect(runAll(cases)).resolves.toBeUndefined();
});

test('releaseSuite compares two transactional versions under the same random numbers', async () => {
  const First = ticketsWith({ transactional: true });
  const samples = {
    commands: [First.call('take', 'ann'), First.call('take', 'bob')],
    queries: [First.call('all')],
  };
  const next = (migrate) => ticketsWith({ previous: First, transactional: true, migrate });
  await runAll(releaseSuite(First, next(undefined), samples));
  const losing = next(({ tickets }) => tickets.clear());
  await expect(runAll(releaseSuite(First, losing, samples))).rejects.toThrow(
    /'all' gives Map\(0\)/,
  );
});

test('simulate, which runs bare nodes, names the simulation that takes such a machine', () => {
  const Tickets = ticketsWith({ transactional: true });
  const workload = { next: () => Tickets.call('take', 'ann') };
  expect(() => simulate({ machine: Tickets.create, workload, seed: 1 })).toThrow(/simulateCluster/);
});
