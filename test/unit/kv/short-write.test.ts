// The short form of the usual write, which a node logs from machine version 8 on.
import { createMemoryCluster, msgpackCodec } from 'coxswain';
import { KvClient, KvMachine } from 'coxswain/kv';
import { expect, onTestFinished, test, vi } from 'vitest';
import { shortenWrite } from '../../../src/kv/commands/short-write.ts';
import { TestMachine } from '../../support/kv/machine.ts';

const content = Buffer.from('1');
const commandOf = (write: object = {}, rest: object = {}) => ({
  type: 'write',
  writes: [{ namespace: 'n', key: 'a', content, ...write }],
  ...rest,
});

test.each([
  [{}, {}],
  [{ contentType: 'application/json' }, {}],
  [{ contentType: 'text/plain', key: 'größe 👋' }, { by: 'anna' }],
  [{ content: Buffer.alloc(0) }, { by: '' }],
  [{ content: Buffer.alloc(4096, 1) }, {}],
])('a short write has the effect of the long one: case %#', async (write, rest) => {
  const [long, short] = [await TestMachine.create(), await TestMachine.create()];
  const command = commandOf(write, rest);
  expect(short.apply(shortenWrite(command))).toEqual(long.apply(command));
  expect([short.machine.revision, short.machine.digest()]).toEqual([1, long.machine.digest()]);
});

test.each([
  ['a lease', commandOf({ lease: 1 })],
  ['a condition', commandOf({}, { conditions: [{ namespace: 'n', key: 'a', revision: 0 }] })],
  ['a reason', commandOf({}, { reason: 'why' })],
  ['a misspelt field', commandOf({ contenttype: 'text/plain' })],
  ['a content type of 0', commandOf({ contentType: 0 })],
  ['a deletion', commandOf({ content: undefined })],
  ['a long content', commandOf({ content: Buffer.alloc(4097) })],
  ['sync metadata', commandOf({ namespace: '.sync' })],
  ['an empty key', commandOf({ key: '' })],
  ['two writes', { type: 'write', writes: [...commandOf().writes, ...commandOf().writes] }],
  ['a missing write', { type: 'write', writes: [null] }],
])('a command with %s is not shortened', (_, command) => {
  expect(shortenWrite(command)).toBeUndefined();
});

test.each([
  [8, []],
  [8, ['n', 'a', 'text']],
  [8, ['n/', 'a', content]],
  [8, ['n', 'a', content, 1]],
  [8, ['n', 'a', content, 0, 7]],
  [8, ['n', 'a', content, 0, 'anna', 'more']],
  [8, ['.sync', 'a', content]],
  [7, ['n', 'a', content, 0]],
])('machine version %i refuses the list %j', async (version, list) => {
  const site = new TestMachine(await KvMachine.create(), version);
  expect(site.apply(list)).toMatchObject({ ok: false, reason: 'invalid' });
  expect(site.machine.revision).toBe(0);
});

test.each(['xxh64', 'sha256'])('with %s, the state keeps no view of the log', async (algorithm) => {
  const site = await TestMachine.create({ checksumAlgorithm: algorithm });
  const view = Buffer.from('kept');
  site.apply(['n', 'a', view]);
  view.fill(0);
  expect(site.list()).toEqual(['a=kept@1']);
});

function spyOnApply() {
  const apply = vi.spyOn(KvMachine.prototype, 'apply');
  onTestFinished(() => apply.mockRestore());
  return apply;
}

/** The command that reaches the machine for a set, once the newest version is in force. */
async function appliedBy(wrap: (machine: KvMachine) => object, options: object = {}) {
  const machine = await KvMachine.create();
  const apply = spyOnApply();
  const stateMachine = () => wrap(machine);
  await using cluster = await createMemoryCluster({ size: 1, stateMachine, ...options });
  const keys = new KvClient({ proposer: await cluster.leader(), namespace: 'n' });
  await expect
    .poll(() => keys.set('a', 1).then(() => machine.versionInForce))
    .toBe(machine.version);
  await keys.set('a', 2);
  expect((await keys.get('a'))?.content).toBe(2);
  return apply.mock.calls.at(-1)?.[0];
}

test('a node logs a set in its short form', async () => {
  expect(await appliedBy((machine) => machine)).toEqual(['n', 'a', expect.any(Uint8Array), 0]);
});

test("a host's own codec, and code that wraps a KvMachine, get the long form", async () => {
  const { command, result } = msgpackCodec();
  const codec = { command: { encode: command.encode, decode: command.decode }, result };
  expect(await appliedBy((machine) => machine, { codec })).toMatchObject({ type: 'write' });
  const wrap = (machine) => ({
    version: machine.version,
    apply: (each, context) => machine.apply(each, context),
    query: (query) => machine.query(query),
    snapshot: () => machine.snapshot(),
    restore: (chunks) => machine.restore(chunks),
  });
  expect(await appliedBy(wrap)).toMatchObject({ type: 'write' });
  const patch = (machine) => Object.assign(machine, { apply: machine.apply.bind(machine) });
  expect(await appliedBy(patch)).toMatchObject({ type: 'write' });
});
