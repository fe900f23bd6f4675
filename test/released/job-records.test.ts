// The records of 0.9.0: a job that is done for good, and a run whose second attempt has crashed.
import { readFileSync } from 'node:fs';
import { proposeWrites } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { backedWorld } from '../support/open-cluster/backends.ts';

const { keys } = JSON.parse(readFileSync(new URL('job-records-0.9.json', import.meta.url), 'utf8'));

async function openRecords() {
  const { clock, clusterOn, leader, settled } = await backedWorld({ size: 1, epochMs: 70_000 });
  const cluster = clusterOn(leader);
  const writes = keys.map(({ value, ...write }) => ({
    ...write,
    content: Buffer.from(JSON.stringify(value)),
  }));
  await settled(proposeWrites(cluster.proposer, { writes }));
  return { clock, cluster, settled };
}

test('a permanent record is not written again', async () => {
  const { cluster, settled } = await openRecords();
  expect(await settled(cluster.locks.once('migration', () => undefined))).toEqual({ ran: false });
  expect(await settled(cluster.keys('.jobs').get('migration'))).toMatchObject({ version: 1 });
});

test('an open attempt has failed, and counts', async () => {
  const { clock, cluster, settled } = await openRecords();
  const lastRun = async () => (await settled(cluster.jobs()))[0].lastRun;
  expect(await lastRun()).toMatchObject({ result: 'failed', attempts: 2, process: 'web-2 pid 7' });
  cluster.every('report', 60_000, () => undefined, { catchUp: false });
  await clock.advance(1000);
  expect(await lastRun()).toMatchObject({ dueAt: 60_000, result: 'succeeded', attempts: 3 });
});
