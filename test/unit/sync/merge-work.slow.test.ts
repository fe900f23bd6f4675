// Merges leave the event loop its turns, and still end while users keep writing.
import { expect, test } from 'vitest';
import { WorkSlices } from '../../../src/sync/common/work-slices.ts';
import { MergingSites } from '../../support/sync/merging-sites.ts';

const LONG = { text: 'x'.repeat(100_000) };

test('concurrent work shares the budget of one turn', async () => {
  const turns = [];
  const { pause } = new WorkSlices({ soon: (callback) => turns.push(callback) });
  let done = 0;
  for (let at = 0; at < 5; at++) void Promise.resolve(pause(60_000)).then(() => done++);
  const counts = [];
  for (let at = 0; at < 3; at++) {
    await new Promise(setImmediate);
    counts.push(done);
    turns.shift()();
  }
  expect(counts).toEqual([2, 4, 5]);
});

/** Calls `onTurn` in each turn that work has waited for. */
function shareTurns(receiver, onTurn) {
  const soon = (callback) => setImmediate(() => onTurn().then(callback));
  receiver.share({ pause: new WorkSlices({ soon }).pause });
}

test('a merge compares a long history in many turns', async () => {
  const sites = await MergingSites.open({ eu: {}, us: {} });
  await sites.set('eu', LONG);
  await sites.exchange(1);
  for (let count = 0; count < 10; count++) await sites.change('eu', { count });
  await sites.change('us', { us: 1 });
  const [receiver] = sites.at.eu.receivers;
  let turns = 0;
  shareTurns(receiver, async () => turns++);
  const { receptions } = await receiver.plan([sites.at.us.latest('k')], {});
  expect(receptions).toMatchObject([{ type: 'resolved' }]);
  expect(turns).toBeGreaterThan(20);
});

test('a key that is written in every pause is merged all the same', async () => {
  const sites = await MergingSites.open({ eu: {}, us: {} });
  await sites.set('eu', LONG);
  await sites.set('us', { us: 1 });
  const { eu, us } = sites.at;
  let count = 0;
  shareTurns(
    eu.receivers[0],
    async () => count < 200 && eu.keys().set('k', { ...LONG, count: ++count }),
  );
  const { conditions, writes } = await eu.receivers[0].plan([us.latest('k')], {});
  const { result } = await eu.proposer.propose({ type: 'write', writes, conditions });
  expect(result.ok).toBe(true);
  expect(count).toBeGreaterThan(1);
  expect(eu.get('k')).toMatchObject({ us: 1, count });
  count = 200;
});

test('many conflicts arrive in several commands, unless they are one transaction', async () => {
  const counts = [];
  const proposer = (own) => ({
    ...own,
    propose: (command) => {
      const records = command.writes?.filter(({ namespace }) => namespace === 'shop.conflicts');
      if (records?.length > 0) counts.push(records.length);
      return own.propose(command);
    },
  });
  const sites = await MergingSites.open({ eu: { proposer }, us: {} });
  const writesOf = (name, prefix) =>
    Array.from({ length: 130 }, (_, at) => {
      return { namespace: 'shop', key: prefix + at, content: Buffer.from(`"${name}"`) };
    });
  for (const [name, { proposer }] of Object.entries(sites.at)) {
    for (const write of writesOf(name, 'a'))
      await proposer.propose({ type: 'write', writes: [write] });
    await proposer.propose({ type: 'write', writes: writesOf(name, 'b') });
  }
  await sites.send('us', 'eu');
  expect(counts.pop()).toBe(130);
  expect(counts.reduce((sum, count) => sum + count)).toBe(130);
  expect(Math.max(...counts)).toBeLessThanOrEqual(100);
});
