import { expect, test } from 'vitest';
import { TestMachine } from '../../support/kv/machine.ts';

test('each key has its own version numbers, and all keys share revisions', async () => {
  const kv = await TestMachine.create();
  expect(kv.set('a', 'one')).toEqual({ ok: true, revision: 1, versions: [1] });
  expect(kv.set('b', 'two')).toEqual({ ok: true, revision: 2, versions: [1] });
  expect(kv.set('a', 'three')).toEqual({ ok: true, revision: 3, versions: [2] });
  expect(kv.list()).toEqual(['a=three@2', 'b=two@1']);
});

test('a transaction happens completely or not at all', async () => {
  const kv = await TestMachine.create();
  kv.set('a', 'one');
  const writes = [{ key: 'b', content: Buffer.from('two') }, { key: 'missing' }];
  expect(kv.write(writes)).toMatchObject({ ok: false, reason: 'missing', key: 'missing' });
  expect(kv.list()).toEqual(['a=one@1']);
  expect(kv.write([{ key: 'a' }, { key: 'b', content: Buffer.from('two') }])).toMatchObject({
    ok: true,
    revision: 3,
    versions: [2, 1],
  });
  expect(kv.list()).toEqual(['b=two@1']);
});

test('a write that comes too late is refused with the current revision', async () => {
  const kv = await TestMachine.create();
  const create = { conditions: [{ namespace: 'n', key: 'a', revision: 0 }] };
  expect(kv.write([{ key: 'a', content: Buffer.from('1') }], create)).toMatchObject({ ok: true });
  const refused = { ok: false, reason: 'condition', namespace: 'n', key: 'a', revision: 1 };
  expect(kv.write([{ key: 'a', content: Buffer.from('2') }], create)).toEqual(refused);
  kv.write([{ key: 'a' }]);
  expect(kv.write([{ key: 'a', content: Buffer.from('3') }], create)).toMatchObject({ ok: true });
});

test('an earlier state can be read until it is removed', async () => {
  const kv = await TestMachine.create({ keepRevisions: 3, keepVersions: 1 });
  for (const text of ['1', '2', '3', '4', '5']) kv.set('a', text);
  expect(kv.list('', 3)).toEqual(['a=3@3']);
  expect(kv.list('', 2)).toEqual(['a=2@2']);
  expect(() => kv.list('', 1)).toThrow(expect.objectContaining({ code: 'ERR_COMPACTED' }));
});

test('a rollback is a new version, also of a key that was deleted', async () => {
  const kv = await TestMachine.create();
  kv.set('a', 'old');
  kv.set('a', 'new');
  kv.write([{ key: 'a' }]);
  expect(kv.write([{ key: 'a', rollbackTo: 1 }])).toMatchObject({ ok: true, versions: [4] });
  expect(kv.list()).toEqual(['a=old@4']);
  const query = { type: 'history', namespace: 'n', key: 'a', limit: 10 } as const;
  const history = kv.machine.query(query).versions;
  expect(history.map(({ kind }) => kind)).toEqual(['rollback', 'delete', 'write', 'write']);
  expect(history[0]).toMatchObject({ rolledBackTo: 1 });
  expect(kv.write([{ key: 'a', rollbackTo: 3 }])).toMatchObject({ ok: false, reason: 'missing' });
});

test('keys are deleted with their lease, unless it is renewed or they have left it', async () => {
  const kv = await TestMachine.create();
  const { lease = 0 } = kv.apply({ type: 'grant', ttlMs: 1000 }) as { lease?: number };
  for (const key of ['a', 'b', 'c']) kv.write([{ key, content: Buffer.from(key), lease }]);
  kv.set('b', 'kept');
  expect(kv.machine.nextDeadlineMs()).toBe(kv.timeMs + 1000);
  kv.timeMs += 999;
  kv.apply({ type: 'renew', lease });
  kv.timeMs += 999;
  kv.tick();
  expect(kv.list()).toHaveLength(3);
  kv.timeMs += 1;
  kv.tick();
  expect(kv.list()).toEqual(['b=kept@2']);
  expect(kv.machine.nextDeadlineMs()).toBeUndefined();
  expect(kv.apply({ type: 'renew', lease })).toEqual({ ok: false, reason: 'no-lease', lease });
});

test('a restored machine has the same state and digest, and behaves the same', async () => {
  const kv = await TestMachine.create({ keepRevisions: 20 });
  const { lease = 0 } = kv.apply({ type: 'grant', ttlMs: 5000 }) as { lease?: number };
  for (let at = 0; at < 50; at++) kv.set(`k${at % 7}`, `${at}`);
  kv.write([{ key: 'k1' }, { key: 'leased', content: Buffer.from('x'), lease }]);
  const copy = await kv.copy({ keepRevisions: 20 }, 7);
  expect(copy.machine.digest()).toBe(kv.machine.digest());
  for (const each of [kv, copy]) {
    each.timeMs = 2_000_000;
    each.tick();
    each.write([{ key: 'k2', rollbackTo: 3 }]);
    for (let at = 0; at < 50; at++) each.set(`k${at % 5}`, 'more');
  }
  expect(copy.list()).toEqual(kv.list());
  expect(copy.machine.digest()).toBe(kv.machine.digest());
});

test('a restored machine wants its next tick when the original does', async () => {
  const kv = await TestMachine.create();
  const grant = () => (kv.apply({ type: 'grant', ttlMs: 1000 }) as { lease: number }).lease;
  const [first, second] = [grant(), grant()];
  kv.timeMs += 500;
  kv.apply({ type: 'renew', lease: first });
  kv.apply({ type: 'renew', lease: second });
  expect((await kv.copy()).machine.nextDeadlineMs()).toBe(kv.machine.nextDeadlineMs());
  kv.apply({ type: 'revoke', lease: first });
  kv.apply({ type: 'revoke', lease: second });
  const copy = await kv.copy();
  copy.timeMs = kv.timeMs;
  for (const each of [kv, copy]) each.apply({ type: 'grant', ttlMs: 5000 });
  expect(copy.machine.nextDeadlineMs()).toBe(kv.machine.nextDeadlineMs());
});

test('a snapshot contains the state at the call', async () => {
  const kv = await TestMachine.create({ keepRevisions: 5, keepVersions: 1 });
  for (let at = 0; at < 10; at++) kv.set(`k${at % 3}`, `${at}`);
  const [digest, pieces] = [kv.machine.digest(), kv.machine.snapshot() as Iterable<Uint8Array>];
  for (let at = 0; at < 50; at++) kv.set(`k${at % 4}`, 'later');
  async function* read() {
    yield* pieces;
  }
  const copy = await TestMachine.create();
  await copy.machine.restore(read());
  expect(copy.machine.digest()).toBe(digest);
});

test.each([
  [null],
  [{ type: 'write' }],
  [{ type: 'write', writes: [] }],
  [{ type: 'write', writes: [{ namespace: 'a/b', key: 'k' }] }],
  [{ type: 'write', writes: [{ namespace: 'n', key: 'x'.repeat(1401) }] }],
  [{ type: 'write', writes: [{ namespace: 'n', key: 'k', content: 'text' }] }],
  [{ type: 'write', writes: Array(2).fill({ namespace: 'n', key: 'k', content: Buffer.of() }) }],
  [{ type: 'write', writes: [null] }],
  [{ type: 'write', writes: [{ namespace: 'n', key: 'k' }], conditions: [null] }],
  [{ type: 'write', writes: [{ namespace: 'n', key: 'k' }], labels: null }],
  [{ type: 'grant', ttlMs: 0 }],
  [{ type: 'renew' }],
  [{ type: 'nonsense' }],
])('the invalid command %j is answered, and changes nothing', async (command) => {
  const kv = await TestMachine.create();
  const before = kv.machine.digest();
  expect(kv.apply(command as never)).toMatchObject({ ok: false, reason: 'invalid' });
  expect(kv.machine.digest()).toBe(before);
});

test('a condition on a revision does not hold once the key is deleted', async () => {
  const site = await TestMachine.create();
  site.set('a', '1');
  site.write([{ key: 'a', delete: true }]);
  for (const revision of [1, 2]) {
    const conditions = [{ namespace: 'n', key: 'a', revision }];
    const result = site.write([{ key: 'a', content: Buffer.from('2') }], { conditions });
    expect(result).toMatchObject({ ok: false, reason: 'condition', revision: 0 });
  }
});
