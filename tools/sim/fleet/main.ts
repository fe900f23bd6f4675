// npm run sim -- fleet: checks the default merge's guarantees on up to 12 devices that go offline.
import { runStories } from '../story-command.ts';
import { simulateFleet } from './simulate-fleet.ts';

await runStories({
  name: 'fleet',
  planOf: (seed) => ({ seed }),
  async simulate({ seed }, _, print) {
    const { broken, events } = await simulateFleet(seed, print);
    return { broken, counts: events };
  },
});
