// Sites that earlier builds have left in trouble agree once they are opened with the code at hand.
// One has keys from before it had a name, and a value that is too long for the other's commands.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { systemClock } from 'coxswain';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SyncLines } from '../support/sync/sync-lines.ts';
import { LONG, openSite } from './sites.ts';

// The second one has restamped writes, dead letters in parts, and a stored silence.
test.each(['sites-5c687ee', 'sites-0.2'])('the stores of %s replicate every key', async (name) => {
  const root = mkdtempSync(join(tmpdir(), 'coxswain-released-'));
  const archive = fileURLToPath(new URL(`${name}.tar.gz`, import.meta.url));
  execFileSync('tar', ['-xzf', archive, '-C', root]);
  const lines = new SyncLines(systemClock);
  const us = await openSite(root, 'us', lines);
  const eu = await openSite(root, 'eu', lines);
  onTestFinished(async () => {
    await Promise.all([eu.close(), us.close()]);
    rmSync(root, { recursive: true });
  });
  await eu.engine.waitFor('us');
  await vi.waitFor(() => expect(us.engine.peers()[0]?.deadLetters).toBe(0), { timeout: 60_000 });
  const read = async (key: string) => (await us.keys.get(key))?.content;
  expect(await Promise.all(['old', 'gone', 'again'].map(read))).toEqual([1, undefined, 2]);
  expect((await read('long')) === LONG).toBe(true);
});
