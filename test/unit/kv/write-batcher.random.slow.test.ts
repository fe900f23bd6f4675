// Batches must not be told from the same writes one by one, except by their number of entries.
import { KvClient, KvMachine } from 'coxswain/kv';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { CoxswainError } from '../../../src/errors.ts';
import { WriteBatcher } from '../../../src/kv/internal.ts';
import { howMany } from '../../support/how-many.ts';
import { connected, served } from '../../support/http/served.ts';
import { TestMachine } from '../../support/kv/machine.ts';
import { open } from '../../support/open-cluster/members.ts';

const setOf = (key, content = Buffer.from('1')) => ({
  type: 'write',
  writes: [{ namespace: 'n', key, content }],
});
const range = (length) => Array.from({ length }, (_, at) => at);

async function batched({
  maxBytes = 2 ** 20,
  refuse = (_command) => undefined,
  settings = {},
} = {}) {
  const kv = await TestMachine.create();
  kv.apply({ type: 'configure', settings });
  const sent = [];
  const send = async (command) => {
    sent.push(command.type);
    refuse(command);
    return { result: kv.apply(command), index: 1, term: 1 };
  };
  const batcher = new WriteBatcher({ send, maxBytes: () => maxBytes });
  const all = (commands) =>
    Promise.all(commands.map(async (it) => (await batcher.propose(it)).result));
  return { all, batcher, kv, sent };
}

test('random writes have the same results, events and state with and without batches', async () => {
  const command = fc
    .record({
      namespace: fc.constantFrom('n', 'n', 'n', 'm', '.jobs'),
      key: fc.constantFrom('a', 'b', 'é😀', '\ud800', '', 'x'.repeat(1400)),
      length: fc.constantFrom(0, 3, 3, 4096, 4097, undefined),
      revision: fc.constantFrom(undefined, undefined, 0, 'any', 1, 2, -1),
      isForeign: fc.constantFrom(false, false, true),
      more: fc.constantFrom({}, {}, {}, { by: 'x' }, { reason: 'y' }, { odd: 1 }),
    })
    .map(({ isForeign, key, length, more, namespace, revision }) => ({
      type: 'write',
      writes: [
        { namespace, key, ...(length !== undefined && { content: Buffer.alloc(length, 7) }) },
      ],
      ...(revision !== undefined && {
        conditions: [{ namespace, key: isForeign ? 'a' : key, revision }],
      }),
      ...more,
    }));
  const property = fc.property(
    fc.array(command, { maxLength: 40, size: 'max' }),
    async (commands) => {
      const settings = { maxBytes: 10_000 };
      const single = await batched({ settings, maxBytes: 0 });
      const merged = await batched({ settings });
      expect(await merged.all(commands)).toEqual(await single.all(commands));
      expect(merged.kv.machine.digest()).toBe(single.kv.machine.digest());
    },
  );
  await fc.assert(property, { numRuns: howMany(100, 10_000) });
});

test('the writes of a tick share an entry, and each is a transaction of its own', async () => {
  const { all, kv, sent } = await batched();
  await all(range(10).map(() => setOf('same')));
  expect(sent).toEqual(['write', 'batch']);
  const { revision, versions } = kv.machine.changeAfter(3, { name: 'n/', isPrefix: true });
  expect([revision, versions.length]).toEqual([4, 1]);
});

test('a caller may reuse its buffer as soon as propose has returned', async () => {
  const { batcher, kv } = await batched();
  const buffer = Buffer.alloc(1);
  await Promise.all([...'abc'].map((key) => batcher.propose(setOf(key, buffer.fill(key)))));
  expect(kv.list()).toEqual(['a=a@1', 'b=b@1', 'c=c@1']);
});

test('batches stay within the limit for commands, also across buffers', async () => {
  const refuse = ({ writes }) => expect(writes.length).toBeLessThan(20_000);
  const { all, kv, sent } = await batched({ maxBytes: 20_000, refuse });
  await all(range(300).map((at) => setOf(`k${at}`, Buffer.alloc(2000, at))));
  expect(sent.length).toBeLessThan(60);
  const { versions } = kv.machine.query({ type: 'list', namespace: 'n', prefix: '', limit: 999 });
  expect(versions.filter(({ content, key }) => content[1999] === key.slice(1) % 256)).toHaveLength(
    300,
  );
});

test('a refused batch is sent singly, and one with an unknown outcome never again', async () => {
  const refusing = (outcome) => (command) => {
    if (command.type === 'batch') throw new CoxswainError('ERR_ACCESS_DENIED', 'no', { outcome });
  };
  const commands = [...'abc'].map((key) => setOf(key));
  const refused = await batched({ refuse: refusing('not-applied') });
  expect(await refused.all(commands)).toMatchObject([1, 2, 3].map((revision) => ({ revision })));
  const older = await batched();
  older.kv.machineVersion = 8;
  expect(await older.all(commands)).toMatchObject([1, 2, 3].map((revision) => ({ revision })));
  const unsure = await batched({ refuse: refusing('unknown') });
  await expect(unsure.all(commands)).rejects.toMatchObject({ outcome: 'unknown' });
  expect(unsure.sent).toEqual(['write', 'batch']);
});

test('a malformed batch is refused, and writes nothing', async () => {
  const kv = await TestMachine.create();
  const whole = Uint8Array.of(0, 1, 0, 1, 0, 0x6b, 0x31);
  const cut = range(7).map((length) =>
    Buffer.concat([whole, whole.subarray(0, length)]).subarray(length ? 0 : 7),
  );
  for (const writes of [...cut, Uint8Array.of(0, 1, 0, 1, 3, 0x6b, 0x31), [1], undefined]) {
    expect(kv.apply({ type: 'batch', namespace: 'n', writes })).toMatchObject({
      reason: 'invalid',
    });
  }
  expect(kv.apply({ type: 'batch', namespace: '.sync', writes: whole }).ok).toBe(false);
  expect(kv.machine.revision).toBe(0);
  // The format is stored in logs.
  expect(kv.apply({ type: 'batch', namespace: 'n', writes: whole })).toEqual({
    ok: true,
    revision: 1,
    versions: [1],
  });
  expect(kv.list()).toEqual(['k=1@1']);
});

const entriesOf = async (keys) => {
  await keys.set('first', 0);
  const written = await Promise.all(range(20).map((at) => keys.set(`k${at}`, at)));
  expect(new Set(written.map(({ revision }) => revision)).size).toBe(20);
  return new Set(written.map(({ index }) => index)).size;
};

test('members and workers batch, under the name of their token', async () => {
  const token = 'shop-0123456789abcdef';
  const { url } = await served({
    handler: { tokens: [{ name: 'shop', token, may: 'write', namespaces: ['n'] }] },
  });
  const proposer = await connected({ urls: url, token });
  const keys = new KvClient({ proposer, namespace: 'n', by: 'boss' });
  expect(await entriesOf(keys)).toBe(2);
  expect((await keys.get('k9')).createdBy).toBe('shop');
  const foreign = new KvClient({ proposer, namespace: 'm' });
  const refusals = await Promise.allSettled(range(3).map((at) => foreign.set('k', at)));
  expect(refusals.map(({ reason }) => reason.code)).toEqual(Array(3).fill('ERR_ACCESS_DENIED'));
  expect(await entriesOf((await open({ data: ':memory:' })).keys('n'))).toBe(2);
});

test('a host that observes commands never sees a batch', async () => {
  const types = new Set();
  const stateMachine = async () => {
    const machine = await KvMachine.create();
    const apply = machine.apply.bind(machine);
    return Object.assign(machine, {
      apply: (command, context) => types.add(command.type) && apply(command, context),
    });
  };
  const proposer = await connected({ urls: (await served({ stateMachine })).url });
  expect(await entriesOf(new KvClient({ proposer, namespace: 'n' }))).toBe(20);
  expect(types.has('batch')).toBe(false);
});

test('the short form of a batch is refused before machine version 10', async () => {
  const kv = await TestMachine.create();
  const list = [Uint8Array.of(0, 1, 0, 1, 0, 0x6b, 0x31), 'n', 'text/plain', 'anna'];
  kv.machineVersion = 9;
  expect(kv.apply(list)).toMatchObject({ reason: 'invalid' });
  kv.machineVersion = 10;
  kv.apply(list);
  // The bytes are a view of the log, which is reused.
  list[0].fill(0);
  const [version] = kv.machine.query({ type: 'get', namespace: 'n', key: 'k' }).versions;
  expect(version).toMatchObject({
    content: Uint8Array.of(0x31),
    contentType: 'text/plain',
    createdBy: 'anna',
  });
});
