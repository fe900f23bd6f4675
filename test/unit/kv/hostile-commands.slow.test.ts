// Whoever proposes is not trusted: whatever a command holds, each member answers the same, a
// refusal changes nothing, and nothing throws, as that would stop the member.
import type { KvCommand } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { TestMachine } from '../../support/kv/machine.ts';

/** The first ID at the time of a `TestMachine`. */
const LEASE = 1_000_000_000;
const SITE = 'us@1';
const bytes = Buffer.from('x');

/** Another site's version of `a`, which all commands may hold. */
const other = await TestMachine.create({ site: 'eu@1' });
other.write([{ key: 'a', content: bytes }], { reason: 'r', labels: { l: 'm' } });
const [version] = other.machine.query({ type: 'get', namespace: 'n', key: 'a' }).versions;

const name = { namespace: 'n', key: 'a' };
const commands: readonly object[] = [
  {
    type: 'write',
    by: 'b',
    reason: 'r',
    labels: { l: 'm' },
    writes: [{ ...name, content: bytes, contentType: 't', lease: LEASE }],
    conditions: [
      { ...name, revision: 2 },
      { namespace: 'n', fewerThan: 9 },
    ],
  },
  {
    type: 'write',
    writes: [
      { ...name, rollbackTo: 1 },
      { ...name, key: 'b', content: bytes },
    ],
  },
  { type: 'write', writes: [{ ...name, received: { version, take: 'source', seen: 2 } }] },
  { type: 'write', writes: [{ ...name, received: { version, take: 'target', seen: 2 } }] },
  {
    type: 'write',
    writes: [{ ...name, content: bytes, received: { version, take: 'merged', seen: 2 } }],
  },
  {
    type: 'compose',
    transaction: { type: 'write', writes: [{ ...name, key: 'b' }] },
    contents: [{ write: 0, parts: [bytes, { ...name, version: 1, revision: 1, from: 0, to: 1 }] }],
  },
  { type: 'grant', ttlMs: 5 },
  { type: 'renew', lease: LEASE },
  { type: 'revoke', lease: LEASE },
  { type: 'compact', revision: 2 },
  { type: 'pin', ...name, version: 1, tag: 't' },
  { type: 'unpin', ...name, version: 1 },
  { type: 'renew', leases: [LEASE, 2] },
  {
    type: 'acquire',
    lock: 'l',
    claim: 'c',
    ttlMs: 5,
    limit: 2,
    wait: true,
    about: 'a',
  },
  {
    type: 'write',
    writes: [{ ...name, content: bytes }],
    conditions: [{ lock: 'held', token: LEASE + 2 }],
  },
  { type: 'prune', namespace: 'n', after: '0', policy: { maxVersions: 1, maxAgeMs: 0 } },
];

/** All that the codec lets through, and that is not what it seems. */
const hostile: readonly unknown[] = [
  undefined,
  null,
  true,
  0,
  -1,
  0.5,
  Number.NaN,
  Number.POSITIVE_INFINITY,
  1,
  2,
  2 ** 53,
  '',
  'a',
  'constructor',
  'toString',
  '__proto__',
  'us@1',
  '__proto__@1',
  'x'.repeat(5000),
  [],
  {},
  [null],
  [[]],
  bytes,
  new Date(Number.NaN),
  { length: 1 },
  { 'us@1': 9e9 },
  { length: { valueOf: 1, toString: 1 } },
  { valueOf: 1, toString: 1 },
  { toString: null },
];

type Path = readonly string[];

/** Every place in a value, itself first. */
function pathsOf(value: unknown): readonly Path[] {
  if (typeof value !== 'object' || value === null || value instanceof Uint8Array) return [[]];
  const below = Object.entries(value).flatMap(([key, part]) =>
    pathsOf(part).map((path) => [key, ...path]),
  );
  return [[], ...below];
}

function replaced(value: unknown, [key, ...path]: Path, by: unknown): unknown {
  if (key === undefined) return by;
  const part = replaced(Reflect.get(value as object, key), path, by);
  if (Array.isArray(value)) return Object.assign([...value], { [key]: part });
  return { ...(value as object), [key]: part };
}

/** The second one was restored from a snapshot. */
async function members(): Promise<readonly [TestMachine, TestMachine]> {
  const machine = await TestMachine.create({ site: SITE });
  machine.apply({ type: 'grant', ttlMs: 100 });
  machine.write([{ key: 'a', content: bytes }]);
  machine.write([{ key: 'a', content: bytes, lease: LEASE }]);
  machine.apply({ type: 'acquire', lock: 'held', claim: 'c', ttlMs: 100 });
  return [machine, await machine.copy({ site: SITE })];
}

test.each(commands)(
  '$type is answered alike by every member, whatever it holds',
  async (command) => {
    let [one, copy] = await members();
    expect(one.apply(command as KvCommand)).toMatchObject({ ok: true });
    [one, copy] = await members();
    for (const path of pathsOf(command)) {
      for (const by of hostile) {
        const sent = replaced(command, path, by) as KvCommand;
        const before = one.machine.digest();
        const result = one.apply(sent);
        expect(copy.apply(sent)).toEqual(result);
        if (!result.ok) expect(one.machine.digest()).toBe(before);
        for (const each of [one, copy]) each.tick();
        expect(copy.machine.digest()).toBe(one.machine.digest());
        expect(copy.machine.nextDeadlineMs()).toBe(one.machine.nextDeadlineMs());
        if (result.ok) [one, copy] = await members();
      }
    }
  },
);
