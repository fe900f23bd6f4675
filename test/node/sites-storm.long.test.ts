// Two sites of three members each, connected by TransportCarrier, while users write the same keys
// on both sides and nearly everything fails that can. Their leaders compare the sites all the time,
// and an observer follows the site that is restored. `SEED=7` repeats one run, and prints it; over
// TCP, the timing of the sockets makes each run a little different.
import { expect, onTestFinished, test } from 'vitest';
import { ON_WAN, Storm } from '../support/sync/storm.ts';
import { TcpWan } from '../support/sync/wans.ts';

const { SEED } = process.env;
const SEEDS = SEED === undefined ? [1, 2, 3, 4, 5, 6] : [Number(SEED)];
const STEPS = 600;

async function play(storm: Storm): Promise<void> {
  const wrong = await storm.play(STEPS);
  if (SEED !== undefined) console.log(storm.lines.join('\n'), storm.events);
  expect(wrong).toBeUndefined();
  const some = expect.any(Number);
  expect(storm.events).toMatchObject({
    restore: 1,
    'eu: kill the leader': some,
    'us: kill the leader': some,
    pause: some,
    'cut between the sites': some,
    'cut inside of a site': some,
  });
  expect(storm.records, 'conflict records').toBeGreaterThan(10);
  expect(storm.checks, 'comparisons of the sites').toBeGreaterThan(10);
}

test.each(SEEDS)('two sites agree after storm %i, and no write is lost', (seed) => {
  return play(new Storm(seed));
});

test.each(SEEDS.slice(0, 3))(
  'two sites agree after storm %i over TcpTransport, and no write is lost',
  async (seed) => {
    const wan = await TcpWan.open(ON_WAN);
    onTestFinished(() => wan.close());
    await play(new Storm(seed, wan));
    expect(wan.bytes, 'bytes that went through sockets').toBeGreaterThan(100_000);
  },
);
