// Members with damaged data directories, on real disks.
import {
  cpSync,
  createWriteStream,
  existsSync,
  mkdirSync,
  readdirSync,
  readFileSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { recover, verify } from 'coxswain/maintenance';
import { describe, expect, test } from 'vitest';
import { filesOf, flipAt, flipText } from '../support/disk/flip.ts';
import {
  allReady,
  listOf,
  open,
  PATIENTLY,
  recordingLogger,
  tempFolder,
} from '../support/open-cluster/members.ts';
import { expectAlert, metricsPage } from '../support/scrapes.ts';

const CORRUPT = { code: 'ERR_STORE_CORRUPT' };
const value = (at) => `order-${at}-`;

async function countKeys(member) {
  let count = 0;
  while ((await member.keys('orders').get(`${count}`))?.content === value(count)) count++;
  return count;
}

/** Members with 20 keys, of which a snapshot has the first 10. */
async function running(ids, more = {}) {
  const listed = await listOf(ids);
  const optionsOf = (id) => ({ ...listed(id), replaceAfterMs: 1000, ...more });
  const all = await Promise.all([...ids].map((id) => open(optionsOf(id))));
  await allReady(all);
  for (let at = 0; at < 20; at++) {
    for (const member of at === 10 ? all : []) {
      await countKeys(member);
      await member.node.takeSnapshot();
    }
    await all[0].keys('orders').set(`${at}`, value(at));
  }
  for (const member of all) await countKeys(member);
  return { all, optionsOf, dataOf: (id) => optionsOf(id).data };
}

async function stopped(ids) {
  const { all, ...rest } = await running(ids);
  await Promise.all(all.map((member) => member.close()));
  return rest;
}

const asideIn = (data) => readdirSync(data).filter((name) => name.startsWith('damaged'));

describe('damage that a snapshot covers', () => {
  test.each([
    ['a record', (data) => flipText(data, value(3))],
    ['the seed in the header of a segment', (data) => flipAt(filesOf(data)[0], 35)],
  ])('in %s costs nothing, and its file goes', async (_, damage) => {
    const { dataOf, optionsOf } = await stopped('a');
    const [segment] = filesOf(dataOf('a'));
    damage(dataOf('a'));
    expect((await verify(dataOf('a'))).findings[0].advice).toContain('no data is lost');
    const { lines, logger } = recordingLogger();
    const member = await open({ ...optionsOf('a'), logger });
    expect(await countKeys(member)).toBe(20);
    expect(lines.join()).toContain('the log is damaged');
    await expect.poll(() => existsSync(segment), PATIENTLY).toBe(false);
    await member.close();
    expect((await verify(dataOf('a'))).findings).toEqual([]);
    expect(await countKeys(await open(optionsOf('a')))).toBe(20);
  });

  test('is refused if that snapshot is damaged too', async () => {
    const { dataOf, optionsOf } = await stopped('a');
    flipText(dataOf('a'), value(3));
    flipText(dataOf('a'), value(5), 'snapshots');
    await expect(open(optionsOf('a'))).rejects.toThrow('the snapshot is damaged too');
  });
});

describe('a running member', () => {
  test.each(['segments', 'snapshots'])('finds damage in its %s, and replaces it', async (part) => {
    const { all, dataOf, optionsOf } = await running('a', { node: { scrubEveryMs: 20 } });
    const [member] = all;
    const counters = () => member.node.metrics().counters;
    await expect.poll(() => counters().scrubs, PATIENTLY).toBeGreaterThan(1);
    expect(counters().storeDamages).toBe(0);
    const file = flipText(dataOf('a'), value(part === 'segments' ? 15 : 5), part);
    await expect.poll(() => existsSync(file), PATIENTLY).toBe(false);
    expect(counters().storeDamages).toBe(1);
    await expectAlert('store-damaged', metricsPage(member));
    await member.close();
    expect(await countKeys(await open(optionsOf('a')))).toBe(20);
  });

  test('that cannot read its snapshot for a follower sends a new one', async () => {
    const { all, dataOf, optionsOf } = await running('abc');
    const leader = all.find(({ node }) => node.status().role === 'leader');
    const follower = all.find((member) => member !== leader);
    const { id } = follower.node;
    await follower.close();
    rmSync(dataOf(id), { recursive: true });
    for (const path of filesOf(dataOf(leader.node.id), 'snapshots')) flipAt(path, 30);
    expect(await countKeys(await open(optionsOf(id)))).toBe(20);
    expect(leader.node.status().running).toBe(true);
  });
});

describe('other damage', () => {
  test('is moved aside only after the removal, and the member gets all data', async () => {
    const { dataOf, optionsOf } = await stopped('abc');
    const segment = flipText(dataOf('c'), value(15));
    const damaged = readFileSync(segment);
    const { lines, logger } = recordingLogger();
    const [a, c] = await Promise.all([open(optionsOf('a')), open({ ...optionsOf('c'), logger })]);
    await expect.poll(() => lines.join(), PATIENTLY).toContain('changes nothing there');
    expect([c.node, asideIn(dataOf('c'))]).toEqual([undefined, []]);
    await open(optionsOf('b'));
    await c.ready({ timeoutMs: PATIENTLY.timeout });
    expect(await countKeys(c)).toBe(20);
    await expect.poll(() => a.node.status().voters.length, PATIENTLY).toBe(3);
    const [aside] = asideIn(dataOf('c'));
    expect(damaged.equals(readFileSync(filesOf(join(dataOf('c'), aside))[0]))).toBe(true);
  });

  test('on a majority, or without healFromPeers, is fatal and changes nothing', async () => {
    const { dataOf, optionsOf } = await stopped('abc');
    for (const id of 'bc') flipText(dataOf(id), value(15));
    await expect(open({ ...optionsOf('c'), healFromPeers: false })).rejects.toMatchObject(CORRUPT);
    await open(optionsOf('a'));
    const failure = Promise.race([...'bc'].map(async (id) => (await open(optionsOf(id))).closed));
    await expect(failure).rejects.toThrow('of b, c are damaged');
    expect([...'bc'].flatMap((id) => asideIn(dataOf(id)))).toEqual([]);
  });

  test('whose move a crash has interrupted is moved completely', async () => {
    const { dataOf, optionsOf } = await stopped('abc');
    mkdirSync(join(dataOf('c'), 'damaged.partial'));
    renameSync(join(dataOf('c'), 'vote'), join(dataOf('c'), 'damaged.partial/vote'));
    await open(optionsOf('c'));
    const [aside, ...more] = asideIn(dataOf('c'));
    expect([(await verify(join(dataOf('c'), aside))).findings, more]).toEqual([[], []]);
  });

  test('to the cluster instance ID does not make the member a twin', async () => {
    const { dataOf, optionsOf } = await stopped('abc');
    const path = join(dataOf('c'), 'birth.json');
    flipAt(path, readFileSync(path).indexOf('"birth":"') + 12);
    const all = await Promise.all([...'abc'].map((id) => open(optionsOf(id))));
    await allReady(all);
    expect(await countKeys(all[2])).toBe(20);
  });
});

describe('recover', () => {
  async function recovered(sources, more = {}) {
    const options = { ...(await listOf('n'))('n'), name: 'second' };
    const begin = { cluster: 'second', ...options.members[0], ...more };
    const { salvage } = await recover(sources, options.data, begin);
    return { salvage, keys: await countKeys(await open(options)) };
  }

  test('takes each damaged entry and the snapshot from another member', async () => {
    const { dataOf } = await stopped('abc');
    for (const [at, id] of [...'abc'].entries()) flipText(dataOf(id), value(12 + 2 * at));
    for (const id of 'ab') flipText(dataOf(id), value(5), 'snapshots');
    await expect(recovered([dataOf('c')])).rejects.toThrow(
      /c has a snapshot of entry \d+, entries/,
    );
    const { keys, salvage } = await recovered([...'abc'].map(dataOf));
    expect([keys, salvage.dropped]).toEqual([20, undefined]);
    expect(new Set(salvage.entries.map(({ of }) => of)).size).toBeGreaterThan(1);
  });

  test('drops entries only with untilDamage, and names them', async () => {
    const { dataOf, optionsOf } = await stopped('a');
    flipText(dataOf('a'), value(15));
    await expect(open(optionsOf('a'))).rejects.toThrow('Keep this data directory');
    const to = tempFolder();
    const begin = { cluster: 'second', id: 'a', address: 'a' };
    const refusal = await recover(dataOf('a'), to, begin).catch((error) => error);
    expect(readdirSync(to)).toEqual([]);
    const { keys, salvage } = await recovered(dataOf('a'), { untilDamage: true });
    const { first, last } = salvage.dropped;
    expect([keys, last - first + 1 >= 5]).toEqual([15, true]);
    expect(refusal.message).toContain(`drops entries ${first} to ${last}`);
  });

  test('does not trust the end of a log that has no vote file', async () => {
    const { dataOf } = await stopped('a');
    rmSync(join(dataOf('a'), 'vote'));
    await expect(recovered(dataOf('a'))).rejects.toThrow('nothing shows where the log');
    expect((await recovered(dataOf('a'), { untilDamage: true })).keys).toBe(20);
  });

  test('does not take a snapshot for the end of a log that cannot be read', async () => {
    const { all, dataOf } = await running('a');
    const backup = join(tempFolder(), 'old.backup');
    await all[0].node.backup(createWriteStream(backup));
    await all[0].keys('orders').set('20', value(20));
    await all[0].close();
    for (const part of ['vote', 'segments']) rmSync(join(dataOf('a'), part), { recursive: true });
    await expect(recovered([dataOf('a'), backup])).rejects.toThrow('--until-damage');
    const { keys, salvage } = await recovered([dataOf('a'), backup], { untilDamage: true });
    expect([keys, salvage.dropped]).toEqual([20, expect.any(Object)]);
  });

  test('passes over a log that cannot be read only if that loses nothing', async () => {
    const { all, dataOf, optionsOf } = await running('abc');
    await all[2].close();
    await all[0].keys('orders').set('20', value(20));
    await countKeys(all[1]);
    await Promise.all(all.map((member) => member.close()));
    const outcome = (ids, more) =>
      recovered([...ids].map(dataOf), more).then(({ keys }) => keys, String);
    const [segment] = filesOf(dataOf('b'));
    cpSync(segment, segment.replace('1.seg', '2.seg'));
    expect(await outcome('bc')).toContain('none of the given sources has entry');
    writeFileSync(join(dataOf('b'), 'vote'), '');
    expect(await outcome('abc')).toBe(21);
    expect(await outcome('ab')).toContain('nothing shows where the log');
    expect(await outcome('bc', { untilDamage: true })).toBe(20);
    // A member that waits to join is from no other cluster, and is no part of a majority.
    rmSync(dataOf('c'), { recursive: true });
    const waiting = await Promise.all([...'ac'].map((id) => open(optionsOf(id))));
    await expect.poll(() => waiting[1].node !== undefined, PATIENTLY).toBe(true);
    await Promise.all(waiting.map((member) => member.close()));
    expect(await outcome('ca')).toBe(21);
    expect(await outcome('abc')).toContain('nothing shows where the log');
  });

  test('refuses the directories of a cluster and its twin', async () => {
    const { dataOf, optionsOf } = await stopped('a');
    const earlier = join(tempFolder(), 'a');
    cpSync(dataOf('a'), earlier, { recursive: true });
    rmSync(dataOf('a'), { recursive: true });
    await (await open(optionsOf('a'))).close();
    const wrong = { code: 'ERR_WRONG_CLUSTER' };
    await expect(recovered([earlier, dataOf('a')])).rejects.toMatchObject(wrong);
  });
});
