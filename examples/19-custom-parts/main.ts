// Two sites on a custom transport, log store and conflict resolver: npm run example -- custom-parts
import { deepStrictEqual } from 'node:assert';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PullStrategy, PushStrategy } from 'coxswain/sync';
import { openSite } from './site.ts';

const root = await mkdtemp(join(tmpdir(), 'coxswain-parts-'));

// Only eu connects: it pushes its own changes, and pulls those from us.
const strategies = [new PushStrategy({ batchSize: 100 }), new PullStrategy({ batchSize: 100 })];
const openEu = () =>
  openSite('eu', join(root, 'eu'), { site: 'us', addresses: ['a@us-sync'], strategies });
const openUs = () => openSite('us', join(root, 'us'), { site: 'eu' });

async function pushOneCart(): Promise<void> {
  await using us = await openUs();
  await using eu = await openEu();
  const { revision } = await eu.versions.createVersion('ann', ['milk', 'tea']);
  await eu.engine.waitFor('us', { sent: revision });
  console.log('pushed to us:', (await us.versions.getCurrent('ann'))?.content);
}

/** Each site edits the cart while the other one is down. */
async function edit(open: typeof openEu, cart: readonly string[]) {
  await using site = await open();
  const version = await site.versions.createVersion('ann', cart);
  console.log(`${version.createdBy} writes:`, cart);
  return version;
}

try {
  await pushOneCart();
  const atEu = await edit(openEu, ['bread', 'milk', 'tea']);
  const atUs = await edit(openUs, ['jam', 'tea']);

  await using us = await openUs();
  await using eu = await openEu();
  console.log('detected:', eu.detector.detect(atEu, atUs)?.type);
  await eu.engine.waitFor('us', { sent: atEu.revision, taken: atUs.revision });
  for (const [name, { versions }] of Object.entries({ eu, us })) {
    const cart = (await versions.getCurrent('ann'))?.content;
    console.log(`merged at ${name}:`, cart);
    deepStrictEqual(cart, ['bread', 'jam', 'tea']);
  }

  const undone = await eu.versions.rollbackVersion('ann', 1);
  await eu.engine.waitFor('us', { sent: undone.revision });
  console.log('rolled back at us:', (await us.versions.getCurrent('ann'))?.content);
  console.log('records pulled by eu:', eu.monitor.metrics('us').records_synced);
} finally {
  await rm(root, { recursive: true });
}
