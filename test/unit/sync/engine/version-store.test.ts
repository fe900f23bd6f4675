// A site on disk, without a cluster, and one that is opened again on what it had stored.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { systemClock } from 'coxswain';
import { KvClient } from 'coxswain/kv';
import { LevelVersionStore } from 'coxswain/level';
import { SyncEngine, VersionReceiver } from 'coxswain/sync';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { SyncLines } from '../../../support/sync/sync-lines.ts';

let folder: string;
let lines: SyncLines;
beforeEach(async () => {
  folder = await mkdtemp(join(tmpdir(), 'coxswain-sites-'));
  lines = new SyncLines(systemClock);
});
afterEach(() => rm(folder, { recursive: true }));

async function open(name: string, peer: string) {
  const store = await LevelVersionStore.open(join(folder, name), { site: `${name}@1` });
  const options = { proposer: store, machine: store.machine, namespace: 'shop' };
  const engine = new SyncEngine({
    proposer: store,
    machine: store.machine,
    receivers: [new VersionReceiver(options)],
    carrier: lines.carrier(name),
    peers: [{ site: peer, addresses: [peer] }],
  });
  const epochs: string[] = [];
  engine.on('epoch', ({ reason }) => void epochs.push(reason));
  await engine.start();
  const keys = new KvClient<string>({ ...options, by: name });
  const close = async () => {
    await engine.close();
    await store.close();
  };
  /** Resolves when the key has this value. */
  const has = async (key: string, value: string) => {
    for await (const { versions } of keys.watch({ key }, { sendInitialEvents: true })) {
      if (versions.some(({ content }) => content === value)) return;
    }
  };
  return { epochs, keys, close, has, store };
}

test('a LevelVersionStore replicates, and resumes at its checkpoint after a restart', async () => {
  const eu = await open('eu', 'us');
  let us = await open('us', 'eu');
  expect(us.epochs).toEqual(['first']);
  await eu.keys.set('a', 'from eu');
  await us.has('a', 'from eu');
  await us.close();
  await eu.keys.set('b', 'while us is down');
  us = await open('us', 'eu');
  expect(us.epochs, 'no new epoch after a restart').toEqual([]);
  await us.has('b', 'while us is down');
  await us.keys.set('c', 'from us');
  await eu.has('c', 'from us');
  await Promise.all([eu.close(), us.close()]);
});
