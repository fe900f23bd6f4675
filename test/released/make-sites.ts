// Writes the stores `eu` and `us` of two sites in trouble, as the library at hand does:
// tsx --tsconfig tsconfig.dev.json test/released/make-sites.ts FOLDER
// To keep what a release wrote, copy this file and sites.ts into a checkout of it, run them there,
// and pack the folder.
import { join } from 'node:path';
import { systemClock } from 'coxswain';
import { FileVersionStore } from 'coxswain/file';
import { changeSettings, KvClient } from 'coxswain/kv';
import { ManualClock } from 'coxswain/testkit';
import { SyncLines } from '../support/sync/sync-lines.ts';
import { LONG, openSite } from './sites.ts';

const [, , root = ''] = process.argv;
const sleep = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms));
// Versions from the future would be refused, on whichever day the test runs.
Date.now = () => Math.floor(Date.UTC(2024, 0, 1) + performance.now());

const lines = new SyncLines(systemClock);
const first = await openSite(root, 'us', lines);
await first.keys.set('gone', 'older');
await first.close();

// `eu` gets its name after these writes.
const store = await FileVersionStore.open(join(root, 'eu'));
const keys = new KvClient<unknown>({ proposer: store, namespace: 'shop' });
for (const key of ['old', 'gone', 'again']) await keys.set(key, 1);
await keys.delete('gone');
await changeSettings(store, { site: 'eu@1' });
await store.close();
const eu = await openSite(root, 'eu', lines);
await eu.keys.set('again', 2);
await eu.keys.set('long', LONG);

// The clock of `us` is far behind, so what arrives there waits. Then it no longer hears `eu`.
const clock = new ManualClock(0);
const us = await openSite(root, 'us', lines, clock);
await sleep(10_000);
await eu.close();
await clock.advance(2 * 86_400_000);
await sleep(1000);
await us.close();
