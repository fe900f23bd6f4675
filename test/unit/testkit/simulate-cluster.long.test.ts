// `simulateCluster`, as a user calls it.
import { simulateCluster } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { First, Second, secondWith } from '../../support/cluster/seats.ts';

const search = (Later, more = {}) =>
  simulateCluster({
    releases: [{ box: First }, { box: Later }],
    workload: ({ box }, { id }) => box.book([id, `guest ${id}`]),
    async invariant({ box }, calls) {
      const confirmed = calls.filter(({ outcome }) => outcome === 'confirmed');
      const seats = await Promise.all(confirmed.map(({ id }) => box.seatOf(`guest ${id}`)));
      expect(seats).toEqual(confirmed.map(({ id }) => id));
    },
    ...more,
  });

test('a right release passes, and a seed gives the same run again', async () => {
  const { calls, events, violation } = await search(Second, { seed: 7 });
  expect(violation).toBeUndefined();
  expect(calls.length).toBeGreaterThan(50);
  expect((await search(Second, { seed: 7 })).events).toEqual(events);
});

test('the invariant finds a migration that forgets data', async () => {
  const { violation } = await search(
    secondWith({ migrate: (box) => ({ ...box, byName: new Map() }) }),
  );
  expect(violation).toMatch(/the invariant has failed on a/);
});

test('an invariant that returns false is a violation', async () => {
  const { violation } = await search(Second, { invariant: async () => false, faults: [] });
  expect(violation).toBe('the invariant has returned false on a');
});

test('a workload that never works is no success', async () => {
  const workload = ({ box }) => box.misspelt();
  expect((await search(Second, { workload, faults: [] })).violation).toMatch(
    /no call was confirmed/,
  );
});

test.each([{ releases: [] }, { releases: [First] }, { workload: undefined }, { faults: ['fire'] }])(
  '%o is refused',
  (more) => expect(search(Second, more)).rejects.toMatchObject({ code: 'ERR_INVALID_OPTION' }),
);
