// Versions that a command carries in the form in which another site has sent them. They must have
// the same effect as writes with one version each.
import { msgpack } from 'coxswain';
import type { KvCommand, Write } from 'coxswain/kv';
import { encodeVersions, type Version } from 'coxswain/versions';
import * as fc from 'fast-check';
import { beforeAll, expect, test } from 'vitest';
import { closeCommand } from '../../../src/kv/internal.ts';
import { type Checksum, loadChecksum } from '../../../src/lib/checksum.ts';
import { readVersions } from '../../../src/versions/internal.ts';
import { TestMachine } from '../../support/kv/machine.ts';
import { anyVersion } from '../../support/versions/any-version.ts';
import { checkAsync } from '../../support/versions/runs.ts';

type WriteCommand = KvCommand & { readonly type: 'write' };

const KEYS = ['a', 'b', 'c', 'd', 'e'];
const codec = msgpack<KvCommand>();

let checksum: Checksum;
beforeAll(async () => {
  checksum = await loadChecksum();
});

/** Takes these versions, except for those whose keys are left out, and writes another key. */
function commandsFor(at: TestMachine, versions: readonly Version[], leftOut: readonly string[]) {
  const block = encodeVersions(versions, checksum);
  const read = readVersions(block, checksum);
  const writes = read.flatMap((version): Write | [] => {
    const { key, namespace } = version;
    if (leftOut.includes(key)) return [];
    const seen = at.machine.siteLog.latest(namespace, key)?.revision ?? 0;
    return { namespace, key, received: { version, take: 'source', seen } };
  });
  const own = { namespace: '.sync', key: 'peer', content: Buffer.from('place') };
  const open: WriteCommand = { type: 'write', by: 'sync eu', writes: [...writes, own] };
  return { open, closed: closeCommand(open, block, read) };
}

function versionsOf({ machine }: TestMachine): readonly Version[] {
  return machine.query({ type: 'list', namespace: 'n', prefix: '', limit: 100 }).versions;
}

function snapshotOf({ machine }: TestMachine): Buffer {
  return Buffer.concat([...(machine.snapshot() as Iterable<Uint8Array>)]);
}

test('versions that are taken as a block give the same state as one write for each', async () => {
  const keys = fc.subarray(KEYS);
  const cases = fc.record({ before: keys, sent: keys, leftOut: keys, odd: fc.option(anyVersion) });
  await checkAsync(cases, async ({ before, leftOut, odd, sent }) => {
    const eu = await TestMachine.create({ site: 'eu@1' });
    const [one, other] = [
      await TestMachine.create({ site: 'us@1' }),
      await TestMachine.create({ site: 'us@1' }),
    ];
    for (const key of sent) eu.set(key, `of eu ${key}`);
    for (const key of before) for (const us of [one, other]) us.set(key, 'of us');
    const versions = [...versionsOf(eu), ...(odd === null ? [] : [odd])];
    const { closed, open } = commandsFor(one, versions, leftOut);
    // No command can hold such a label.
    fc.pre(!Object.hasOwn(odd?.labels ?? {}, '__proto__'));
    expect(other.apply(codec.decode(codec.encode(closed)))).toEqual(one.apply(open));
    expect(other.machine.digest()).toBe(one.machine.digest());
    expect(snapshotOf(other).equals(snapshotOf(one))).toBe(true);
  });
});

async function taking(): Promise<{ us: TestMachine; command: WriteCommand }> {
  const eu = await TestMachine.create({ site: 'eu@1' });
  const us = await TestMachine.create({ site: 'us@1' });
  for (const key of KEYS) eu.set(key, 'x'.repeat(100));
  const { closed: command, open } = commandsFor(us, versionsOf(eu), []);
  expect(command.writes, 'only the place is left').toHaveLength(1);
  expect(codec.encode(command).length).toBeLessThan(codec.encode(open).length / 2);
  return { us, command };
}

test.each<[string, (taken: { versions: Uint8Array; seen: readonly number[] }) => unknown]>([
  ['damaged bytes', ({ seen, versions }) => ({ seen, versions: versions.map((byte) => byte ^ 1) })],
  ['too few decisions', ({ seen, versions }) => ({ seen: seen.slice(1), versions })],
  ['a decision that is no revision', ({ versions }) => ({ seen: [0, 0, 0, 0, -2], versions })],
  ['a text for the bytes', ({ seen }) => ({ seen, versions: 'text' })],
  ['an unknown field', (taken) => ({ ...taken, take: 'target' })],
  ['nothing', () => null],
])('taken versions with %s are refused, and change nothing', async (_what, change) => {
  const { command, us } = await taking();
  const taken = command.taken ?? { versions: new Uint8Array(0), seen: [] };
  us.set('z', '');
  const before = us.machine.digest();
  const damaged = { ...command, taken: change(taken) } as KvCommand;
  expect(us.apply(damaged)).toMatchObject({ ok: false, reason: 'invalid' });
  expect(us.machine.digest()).toBe(before);
});

test('a label that no snapshot could hold does not get into the state with a block', async () => {
  const { command, us } = await taking();
  const labels = Object.fromEntries([['__proto__', 'x']]);
  const [first, ...others] = readVersions(command.taken?.versions ?? new Uint8Array(0), checksum);
  const versions = [...others, { ...first, labels } as Version];
  const { closed } = commandsFor(us, versions, []);
  expect(closed.writes.map(({ key }) => key)).toEqual(['a', 'peer']);
  const taken = { versions: encodeVersions(versions, checksum), seen: [0, 0, 0, 0, 0] };
  expect(us.apply({ ...command, taken })).toMatchObject({ ok: false, reason: 'invalid' });
});

test('before machine version 5, taken versions are as unknown as they always were', async () => {
  const { command, us } = await taking();
  const message =
    "a command of type 'write' has no field 'taken'; " +
    'it has type, writes, conditions, by, reason, labels';
  for (const version of [2, 3, 4]) {
    us.machineVersion = version;
    expect(us.apply(command)).toEqual({ ok: false, reason: 'invalid', message });
  }
});

test('a key that was taken with many others keeps little of their memory', async () => {
  const { command, us } = await taking();
  us.apply(command);
  const { content } = us.machine.siteLog.latest('n', 'a') ?? {};
  expect(content?.buffer).not.toBe(command.taken?.versions.buffer);
  expect(content?.buffer.byteLength).toBeLessThanOrEqual(8192);
});
