// Versions that another site has written: taken over as they are, or refused.
import type { KvResult, Received } from 'coxswain/kv';
import { compareStamps, type Version } from 'coxswain/versions';
import { expect, test } from 'vitest';
import { TestMachine } from '../../support/kv/machine.ts';

const latest = ({ machine }: TestMachine, key = 'a'): Version => {
  const { versions } = machine.query({ type: 'history', namespace: 'n', key, limit: 1 });
  const [version] = versions;
  if (version === undefined) throw new Error(`${key} is not there`);
  return version;
};

function receive(
  at: TestMachine,
  version: Version,
  take: Received['take'],
  text?: string,
): KvResult {
  const { versions } = at.machine.query({ type: 'history', namespace: 'n', key: 'a', limit: 1 });
  const received = { version, take, seen: versions[0]?.revision ?? 0 };
  const content = text === undefined ? {} : { content: Buffer.from(text) };
  return at.write([{ key: 'a', received, ...content }]);
}

const sites = async () => [
  await TestMachine.create({ site: 'eu@1' }),
  await TestMachine.create({ site: 'us@1' }),
];

test('a received version keeps its content and stamp, and gets numbers of this site', async () => {
  const [eu, us] = (await sites()) as [TestMachine, TestMachine];
  eu.set('a', 'one');
  eu.set('a', 'two');
  us.set('b', '');
  receive(us, latest(eu), 'source');
  expect(us.list()).toEqual(['a=two@1', 'b=@1']);
  expect(latest(us)).toEqual({ ...latest(eu), version: 1, revision: 2 });
});

test('two sites that choose the same winner need no further write to agree', async () => {
  const [eu, us] = (await sites()) as [TestMachine, TestMachine];
  eu.set('a', 'here');
  us.set('a', 'there');
  const [here, there] = [latest(eu), latest(us)];
  receive(eu, there, 'source');
  receive(us, here, 'target');
  expect(latest(eu).stamp).toEqual(latest(us).stamp);
  expect([eu.list(), us.list()]).toEqual([['a=there@2'], ['a=there@2']]);
});

test('a merged version knows both versions, and is newer than both', async () => {
  const [eu, us] = (await sites()) as [TestMachine, TestMachine];
  eu.set('a', 'here');
  us.set('a', 'there');
  const [here, there] = [latest(eu), latest(us)];
  receive(eu, there, 'merged', 'both');
  const merged = latest(eu);
  expect(merged).toMatchObject({ kind: 'merge', parents: [here.stamp.dot, there.stamp.dot] });
  expect(compareStamps(merged.stamp, there.stamp)).toBe('ahead');
  expect(compareStamps(merged.stamp, here.stamp)).toBe('ahead');
  expect(merged.stamp.hlc > there.stamp.hlc && merged.stamp.hlc > here.stamp.hlc).toBe(true);
});

test('a decision is refused if the key was written since', async () => {
  const [eu, us] = (await sites()) as [TestMachine, TestMachine];
  eu.set('a', 'here');
  us.set('a', 'there');
  const received = { version: latest(eu), take: 'source', seen: latest(us).revision } as const;
  us.write([{ key: 'a' }]);
  expect(us.write([{ key: 'a', received }])).toMatchObject({ reason: 'condition', revision: 2 });
});

test.each<[string, (version: Version) => unknown, RegExp]>([
  ['a wrong checksum', (v) => ({ ...v, content: Buffer.from('x') }), /checksum/],
  ['an unknown kind', (v) => ({ ...v, kind: 'gift' }), /kind/],
  ['no stamp', ({ stamp: _, ...rest }) => rest, /stamp/],
  ['another key', (v) => ({ ...v, key: 'b' }), /of the key/],
  [
    'a write of this site that never was',
    (v) => ({
      ...v,
      stamp: { ...v.stamp, dot: { site: 'us@1', revision: 9 }, ctx: { 'us@1': 9 } },
    }),
    /never was/,
  ],
  [
    'a context with a write of this site that never was',
    (v) => ({ ...v, stamp: { ...v.stamp, ctx: { ...v.stamp.ctx, 'us@1': 1 } } }),
    /never was/,
  ],
  ['nothing at all', () => undefined, /refused/],
])(
  'a received version with %s is refused, and changes nothing',
  async (_title, change, message) => {
    const [eu, us] = (await sites()) as [TestMachine, TestMachine];
    eu.set('a', 'here');
    const before = us.machine.digest();
    const result = receive(us, change(latest(eu)) as Version, 'source');
    expect(result).toMatchObject({ ok: false, reason: 'malformed' });
    expect('message' in result && result.message).toMatch(message);
    expect(us.machine.digest()).toBe(before);
  },
);

test('a key that keeps its version also keeps its lease', async () => {
  const [eu, us] = (await sites()) as [TestMachine, TestMachine];
  eu.set('a', 'there');
  const granted = us.apply({ type: 'grant', ttlMs: 10 });
  const lease = 'lease' in granted ? granted.lease : undefined;
  us.write([{ key: 'a', content: Buffer.from('here'), ...(lease && { lease }) }]);
  receive(us, latest(eu), 'target');
  us.timeMs += 10;
  us.tick();
  expect(us.list()).toEqual([]);
});

test('a version that won a conflict is settled until its key is written again', async () => {
  const [eu, us, asia] = (await sites()).concat(await TestMachine.create({ site: 'asia@1' }));
  if (eu === undefined || us === undefined || asia === undefined) throw new Error('three sites');
  for (const each of [eu, us]) each.set('a', 'x');
  const [here, there] = [latest(eu), latest(us)];
  receive(eu, there, 'source');
  receive(us, here, 'target');
  expect([latest(eu).settled, latest(us).settled]).toEqual([true, true]);
  // It stays so at a site that has nothing to decide, also if the same version comes again.
  receive(asia, latest(eu), 'source');
  receive(asia, there, 'target');
  expect(latest(asia)).toEqual({ ...latest(eu), version: 2, revision: 2 });
  expect((await asia.copy()).machine.digest()).toBe(asia.machine.digest());
  asia.set('a', 'y');
  expect(latest(asia)).not.toHaveProperty('settled');
});

test('a newer version that replaces an older one is not settled', async () => {
  const [eu, us] = (await sites()) as [TestMachine, TestMachine];
  eu.set('a', '1');
  receive(us, latest(eu), 'source');
  us.set('a', '2');
  receive(eu, latest(us), 'source');
  expect(latest(eu)).not.toHaveProperty('settled');
});

test('machine version 2 ignores whatever a version says about being settled', async () => {
  const [eu, us] = (await sites()) as [TestMachine, TestMachine];
  for (const each of [eu, us]) each.set('a', 'x');
  const version = { ...latest(us), settled: 'no' } as unknown as Version;
  expect(receive(eu, version, 'source')).toMatchObject({ ok: false, reason: 'malformed' });
  eu.machineVersion = 2;
  expect(receive(eu, version, 'source')).toMatchObject({ ok: true });
  expect(latest(eu)).not.toHaveProperty('settled');
});
