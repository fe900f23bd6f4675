// The replicated setting maxBytes. Each key counts as its content plus 256 bytes.
import { createMemoryCluster } from 'coxswain';
import { changeSettings, KvClient, KvMachine } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { TestMachine } from '../../support/kv/machine.ts';

const FULL = { ok: false, reason: 'full', what: 'maxBytes' };
const bytes = (length: number) => Buffer.alloc(length);
const usedBy = ({ machine }) => machine.quotas().find(({ name }) => name === 'maxBytes')?.usedBytes;

/** Two keys use all of 1,000 bytes. */
async function filled() {
  const site = await TestMachine.create();
  site.write([{ key: 'a', content: bytes(244) }]);
  site.apply({ type: 'configure', settings: { maxBytes: 1000 } });
  expect(site.write([{ key: 'b', content: bytes(244) }]).ok).toBe(true);
  return site;
}

test('maxBytes refuses a write that adds one byte too many, and changes nothing', async () => {
  const site = await filled();
  const digest = site.machine.digest();
  expect(site.write([{ key: 'b', content: bytes(245) }])).toEqual(FULL);
  const [deletion, longer] = [{ key: 'a' }, { key: 'c', content: bytes(245) }];
  expect(site.write([deletion, longer])).toEqual(FULL);
  expect([site.machine.digest(), usedBy(site)]).toEqual([digest, 1000]);
  expect(site.write([deletion, { key: 'c', content: bytes(244) }]).ok).toBe(true);
  expect(site.write([{ key: 'a', rollbackTo: 1 }])).toEqual(FULL);
});

test('above a lowered maxBytes, keys can still be overwritten, shortened and deleted', async () => {
  const site = await filled();
  site.apply({ type: 'configure', settings: { maxBytes: 1 } });
  for (const write of [{ content: bytes(244) }, { content: bytes(1) }, { delete: true }]) {
    expect(site.write([{ key: 'a', ...write }]).ok).toBe(true);
  }
  expect(site.set('a', '')).toEqual(FULL);
  site.apply({ type: 'configure', settings: { maxBytes: 0 } });
  expect([site.set('a', '').ok, usedBy(site)]).toEqual([true, undefined]);
});

test('expired keys make room under maxBytes, also after a restore', async () => {
  const site = await TestMachine.create();
  site.apply({ type: 'configure', settings: { maxBytes: 20_000 } });
  const { lease } = site.apply({ type: 'grant', ttlMs: 100 });
  site.write([{ key: 'leased', content: bytes(5000), lease }]);
  site.write([{ key: 'expiring', content: bytes(10), keepMs: 100 }]);
  site.set('lasting', '');
  for (const each of [await site.copy(), site]) {
    expect(usedBy(each)).toBe(5010 + 3 * 256);
    each.timeMs += 100;
    each.tick();
    expect(usedBy(each)).toBe(256);
  }
});

test('under machine version 7, maxBytes shows in no result, digest or snapshot', async () => {
  const seen = [];
  for (const settings of [{}, { maxBytes: 1 }]) {
    const site = new TestMachine(await KvMachine.create(settings), 7);
    const first = { keepBytes: 1024 * 1024 };
    expect(site.apply({ type: 'configure', settings: first, adopts: 0 }).ok).toBe(true);
    expect(site.set('a', 'text').ok).toBe(true);
    expect(site.apply({ type: 'configure', settings: { maxBytes: 1 } }).message).toBe(
      "there is no 'maxBytes'; there are site, checksumAlgorithm, keepRevisions, keepVersions, " +
        'keepBytes, maxLeases, maxPins, maxClockAheadMs',
    );
    seen.push([(await site.copy(settings)).machine.digest(), [...site.machine.snapshot()]]);
  }
  expect(seen[1]).toEqual(seen[0]);
});

test('a maxBytes from the start settings is adopted once version 8 is in force', async () => {
  const site = new TestMachine(await KvMachine.create({ maxBytes: 500 }), 7);
  const adopt = (machineVersion: number, { machine } = site) =>
    machine.ownCommand({ machineVersion, members: 3 });
  site.apply(adopt(7));
  site.machineVersion = 8;
  site.apply(adopt(8));
  expect([site.machine.settings.maxBytes, adopt(8)]).toEqual([500, undefined]);
  expect(adopt(8, await site.copy({ maxBytes: 400 }))).toBeUndefined();
  expect(adopt(8, await site.copy({ maxBytes: 0 }))?.settings).toEqual({ maxBytes: 0 });
});

test('a client gets ERR_QUOTA_EXCEEDED from maxBytes, and writes once it is raised', async () => {
  const stateMachine = () => KvMachine.create();
  await using cluster = await createMemoryCluster({ size: 1, stateMachine });
  const proposer = await cluster.leader();
  const keys = new KvClient({ proposer, namespace: 'n' });
  await changeSettings(proposer, { maxBytes: 257 });
  await keys.set('a', 1);
  const message = expect.stringContaining('raise the setting maxBytes');
  const refused = { code: 'ERR_QUOTA_EXCEEDED', outcome: 'not-applied', retryable: true, message };
  await expect(keys.set('b', 1)).rejects.toMatchObject(refused);
  await keys.set('a', 2);
  await changeSettings(proposer, { maxBytes: 514 });
  await keys.set('b', 1);
});

test.each([-1, 0.5, '1 GiB', null])('a maxBytes of %s is refused', async (maxBytes) => {
  await expect(KvMachine.create({ maxBytes })).rejects.toThrow('maxBytes is a whole number from 0');
});
