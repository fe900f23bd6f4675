// Three members archive their logs while they crash, lose their disks, and their store fails. Each
// restored state, and the history, must equal the model's state at that index.
import { previewRestore } from 'coxswain/maintenance';
import { expect, test } from 'vitest';
import { createPrng, nextFloat } from '../../src/lib/prng.ts';
import { clusterWorld } from '../support/cluster/cluster-world.ts';
import { howMany } from '../support/how-many.ts';
import { historyOf, MemoryBackups, restored, Wallet } from '../support/maintenance/archive.ts';
import { TEST_SEED } from '../support/seed.ts';

const machines = { wallet: Wallet };
const seeds = Array.from({ length: howMany(1, 30) }, (_, at) => 1000 * TEST_SEED + at);

function modelOf(transfers) {
  const accounts = new Map([...'xyz'].map((name) => [name, { cents: 100 }]));
  for (const { cents, from, to } of transfers) {
    accounts.get(from).cents -= cents;
    accounts.get(to).cents += cents;
  }
  return { accounts: [...accounts], ids: transfers.map(({ id }) => id) };
}

async function simulate(draw) {
  const store = new MemoryBackups();
  const backups = { to: store, everyMs: 20_000, keep: 100, logEveryMs: 1000 };
  const node = { snapshot: { everyEntries: 20, keepEntries: 0, expansionFactor: 0 } };
  const { clock, run, start, startAll, world } = await clusterWorld({ backups, node });
  await startAll(() => machines);
  const [sent, checkpoints] = [new Map(), []];
  for (let round = 0; round < 8; round++) {
    const [victim, caller] = draw(2) === 0 ? 'ab' : 'bc';
    const { cluster } = world.running.get(caller);
    const calls = Array.from({ length: 12 }, async () => {
      const [from, to] = draw(2) === 0 ? 'xy' : ['yz', 'zx'][draw(2)];
      const transfer = { id: sent.size, from, to, cents: 1 + draw(80) };
      sent.set(transfer.id, transfer);
      await new Promise((resolve) => clock.after(draw(1500), resolve));
      await cluster.machines.wallet.transfer(transfer, { timeoutMs: 60_000 }).catch((error) => {
        expect(error.message).toContain('overdrawn');
      });
    });
    store.isDown = draw(4) === 0;
    await clock.advance(draw(1500));
    world.crash(victim);
    if (round === 4) world.disks.delete(victim);
    await run(Promise.all(calls));
    await run((await start(victim, machines)).ready());
    const { ids } = await run(cluster.machines.wallet.all());
    checkpoints.push({ until: cluster.node.status().applied + 1, ids });
    await clock.advance(1500);
  }
  store.isDown = false;
  await run(world.running.get('c').cluster.keys('last').set('key', 1));
  await clock.advance(3000);
  return { checkpoints, folder: store.folder(), sent };
}

test.each(seeds)('seed %i', { timeout: 120_000 }, async (seed) => {
  const prng = createPrng(seed);
  const draw = (count) => Math.floor(nextFloat(prng) * count);
  const { checkpoints, folder, sent } = await simulate(draw);
  const transfers = checkpoints.at(-1).ids.map((id) => sent.get(id));
  const history = await historyOf(folder, { command: 'transfer', from: checkpoints[0].until });
  const before = checkpoints[0].ids.length;
  expect(history.map(({ input }) => input)).toEqual(transfers.slice(before));
  for (const [at, { changes, input }] of history.entries()) {
    const rowAt = (count) => new Map(modelOf(transfers.slice(0, count)).accounts).get(input.from);
    const row = { old: rowAt(before + at), value: rowAt(before + at + 1) };
    expect(changes).toContainEqual({ path: `accounts/${input.from}`, ...row });
  }
  const countBefore = (until) => before + history.filter(({ index }) => index < until).length;
  for (const { ids, until } of checkpoints) expect(countBefore(until)).toBe(ids.length);
  const { index } = history[draw(history.length)];
  for (const until of [index, index + 1, undefined]) {
    const state = await restored(folder, { until }, machines, (one) => one.machines.wallet.all());
    expect(state).toEqual(modelOf(transfers.slice(0, countBefore(until ?? Infinity))));
  }
  expect((await previewRestore(folder, { until: index })).next.index).toBe(index);
});
