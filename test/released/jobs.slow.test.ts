// The data that 0.8.0 has written with make-jobs.ts.
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, test, vi } from 'vitest';
import { freeAddress, open, PATIENTLY } from '../support/open-cluster/members.ts';
import { historiesOf, LASTING, TEMPORARY } from './jobs.ts';
import { jumpingClock } from './library.ts';
import { clockAfter, unpack } from './unpack.ts';

describe.each(['log', 'snapshot'])('a %s of 0.8.0', (folder) => {
  async function openStore() {
    const root = unpack('jobs-2510727');
    const { madeMs, ...expected } = JSON.parse(readFileSync(join(root, 'expected.json'), 'utf8'));
    const { clock, jump } = jumpingClock(clockAfter(madeMs));
    const members = `a=${await freeAddress()}`;
    const cluster = await open({ site: 'eu', clock, data: join(root, folder), members });
    return { cluster, expected, jump, keys: cluster.keys('shop') };
  }

  test('has the records of one-time jobs', async () => {
    const { cluster } = await openStore();
    const ran = [];
    for (const job of ['invoices', 'cleanup', 'broken']) {
      await cluster.locks.once(job, () => void ran.push(job));
    }
    expect(ran).toEqual(['broken']);
  });

  test('keeps for ever the record of a job that `once` has found', async () => {
    const { cluster, jump, keys } = await openStore();
    const records = cluster.keys('.jobs');
    await cluster.locks.once('invoices', () => undefined);
    jump();
    await keys.set('reported', 0);
    await expect.poll(() => records.get('cleanup'), PATIENTLY).toBeUndefined();
    expect(await cluster.locks.once('invoices', () => undefined)).toEqual({ ran: false });
  });

  test('has the recurring jobs, of which one makes up for a missed run', async () => {
    const { cluster, expected, keys } = await openStore();
    const stored = expected.jobs.map(({ isOverdue: _, ...job }) => job);
    expect(await cluster.jobs()).toMatchObject(stored);
    const { content: lastMs } = await keys.get('reported');
    const work = vi.fn();
    const job = cluster.every('report', 1000, work);
    await expect.poll(() => work.mock.calls.length, PATIENTLY).toBeGreaterThan(0);
    await job.stop();
    expect(work.mock.calls[0][0].getTime()).toBeGreaterThan(lastMs);
  });

  test('has the histories of keys, and ends their TTLs and leases', async () => {
    const { expected, jump, keys } = await openStore();
    const listed = async () => {
      const found = [];
      for await (const { key } of keys.list()) found.push(key);
      return found;
    };
    expect(await historiesOf(keys)).toMatchObject(expected.histories);
    await keys.renew(expected.lease);
    expect(await listed()).toEqual([...TEMPORARY, ...LASTING].sort());
    jump();
    await keys.set('reported', 0);
    await expect.poll(listed, PATIENTLY).toEqual(LASTING);
  });
});
