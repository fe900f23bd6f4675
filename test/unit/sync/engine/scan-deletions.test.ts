// What a hub logs about its devices, and about the deletions that it infers from their scans.
import { VersionReceiver } from 'coxswain/sync';
import { expect, onTestFinished, test } from 'vitest';
import { overfullName } from '../../../../src/sync/lineage/unknown-runs.ts';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const GRANTS = [{ may: 'write', namespaces: ['shop'] }];

async function openHub() {
  const world = new SyncWorld({ hasTerms: true });
  onTestFinished(async () => void (await world.close()));
  const lines = [];
  const note = (fields, text) => lines.push({ ...fields, text });
  const logger = { debug() {}, error() {}, info: note, warn: note };
  const receiverOf = (namespace) =>
    new VersionReceiver({ proposer: hub.proposer, machine: hub.machine, namespace });
  const hub = await world.site('hub', { namespaces: [], engine: { logger, receiverOf } });
  await hub.engine.devices.add('till', { grants: GRANTS });
  return { hub, lines, world };
}

test('a hub logs each change of a device, but no secret', async () => {
  const { hub, lines } = await openHub();
  const { devices } = hub.engine;
  await devices.update('till', { grants: GRANTS });
  await devices.update('till', { grants: [{ may: 'read', namespaces: ['shop'] }] });
  const { secret } = await devices.rotateSecret('till');
  await devices.retireSecrets('till');
  await devices.remove('till');
  const changes = lines.filter(({ device, notice }) => device === 'till' && notice);
  expect(changes.map(({ text }) => /added|replaced|secret|revoked/.exec(text)[0])).toEqual([
    'added',
    'replaced',
    'secret',
    'secret',
    'revoked',
  ]);
  expect(JSON.stringify(lines)).not.toContain(secret);
});

test('a scan logs how many keys it has deleted, and a revision that has their values', async () => {
  const { hub, lines, world } = await openHub();
  const options = { peers: ['hub'], settings: { keepRevisions: 4 }, engine: { maxTombstones: 1 } };
  const till = await world.site('till', options);
  for (const key of 'abcd') await till.keys().set(key, key);
  await world.clock.advance(3000);
  till.engine.pause();
  for (const key of 'abc') await till.keys().delete(key);
  for (let at = 0; at < 10; at++) await till.keys().set('d', at);
  await world.clock.advance(130_000);
  till.engine.resume();
  await world.clock.advance(3000);
  const [line, ...others] = lines.filter(({ text }) => text.includes('a scan has deleted'));
  expect([line, others]).toMatchObject([{ count: 2, namespace: 'shop', peer: 'till' }, []]);
  expect(hub.get('a')).toBeUndefined();
  expect((await hub.keys().get('a', { revision: line.revision }))?.content).toBe('a');
});

test('the branches of one name take 8,000 runs, and no more', () => {
  const lineOf = (count) => ({ head: 9, runs: Array(count).fill([1, '0123456789abcdef', 0]) });
  const lines = { 'till@1': lineOf(5000), 'till@0123456789abcdef.1': lineOf(7990) };
  const log = {
    lineage: { lines },
    epochsOf: (name) => (name === 'till' ? Object.keys(lines) : []),
  };
  const claim = (name, count) => ({ [`${name}@00000000000000ff.1`]: lineOf(count) });
  expect(overfullName(log, { ...claim('till', 10), ...claim('other', 11) })).toBeUndefined();
  expect(overfullName(log, claim('till', 11))).toBe('till');
});
