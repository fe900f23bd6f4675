// A shop with an outbox, indexes and scans, in simulation.
import { expect, test } from 'vitest';
import { STORIES } from '../../tools/sim/swarm/stories/stories.ts';

test.each([0, 1, 2])('seed %i of the profile outbox breaks no rule', async (seed) => {
  expect(await STORIES.get('outbox')?.(seed)).toMatchObject({ broken: undefined });
});
