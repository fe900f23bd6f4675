// Two clusters of three processes, each with its own Raft log, replicate their sales to each other.
import { randomUUID } from 'node:crypto';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { isDeepStrictEqual } from 'node:util';
import { until } from '../23-websocket-cluster/processes.ts';
import { Site } from './site.ts';

const root = await mkdtemp(join(tmpdir(), 'sync-parts-'));
const secret = randomUUID();
const [eu, us] = [await Site.create('eu'), await Site.create('us')];

async function agree(event: string, buyers: string): Promise<void> {
  for (const site of [eu, us]) {
    await until(`tea has ${buyers}`, async () => (await site.ask('buyers', 'tea')) === buyers);
  }
  // Each site merges by itself, and its merge may still be on the way to the other site.
  await until('both sites have the same version', async () => {
    return isDeepStrictEqual(await eu.ask('stamp', 'tea'), await us.ask('stamp', 'tea'));
  });
  console.log(`${event}: both sites have the buyers ${buyers}`);
}

try {
  // Only eu connects, so its strategies push its changes, and pull those of us.
  await us.start(root, secret, 'eu');
  await us.ask('sell', 'tea', 'bob');
  await us.kill();
  await eu.start(root, secret, `us=${us.urls}`);
  const first = await eu.ask('sell', 'tea', 'ann');
  await us.start(root, secret, 'eu');
  await agree('the resolver has merged two concurrent sales', 'ann, bob');

  await eu.kill([(await eu.ask('leader')) ?? 'a']);
  const { receipt } = await eu.ask('sell', 'tea', 'cy');
  await agree(`eu has lost its leader, and gave out receipt ${receipt}`, 'ann, bob, cy');

  await eu.ask('undo', 'tea', first.version);
  await agree('eu has rolled the key back to its first version', 'ann');

  await us.ask('remove', 'tea');
  await until('eu has a conflict', async () => (await eu.ask('openConflicts')) !== '');
  console.log(`the detector at eu has stopped a deletion: ${await eu.ask('openConflicts')}`);
  console.log(`eu still has the buyers ${await eu.ask('buyers', 'tea')}`);
} finally {
  await Promise.all([eu.kill(), us.kill()]);
  await rm(root, { recursive: true });
}
