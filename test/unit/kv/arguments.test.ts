// What a caller got wrong is refused by name, as a rejection, and nothing is written.
import { runInNewContext } from 'node:vm';
import {
  byteValues,
  changeSettings,
  KvClient,
  type KvClientOptions,
  proposeWrites,
  type Write,
} from 'coxswain/kv';
import { expect, test } from 'vitest';
import { proposerOf, setUp } from '../../support/kv/proposer.ts';

type Loose = (...values: unknown[]) => unknown;

/** A call's answer, or the first step of what it returns. Whatever is thrown at once is a fault. */
function outcomeOf(call: Loose, values: readonly unknown[]): Promise<unknown> {
  const returned = call(...values) as Promise<unknown> & AsyncGenerator;
  return Symbol.asyncIterator in returned ? returned.next() : returned;
}

test.each<[keyof KvClient<unknown>, unknown[], RegExp]>([
  ['set', ['a', undefined], /value is undefined/],
  ['set', ['a', new Date(0)], /value is an instance of Date/],
  ['set', ['a', { at: [5n] }], /value\.at\[0\] is a bigint/],
  ['set', [5, 1], /set: key is 5/],
  ['set', ['', 1], /key/],
  ['set', ['a', 1, null], /set: options is null/],
  ['set', ['a', 1, { ifRevison: 3 }], /no option 'ifRevison'; accepted: ifRevision/],
  ['set', ['a', 1, { ifRevision: '3' }], /set: ifRevision is "3"; accepted: a whole number/],
  ['set', ['a', 1, { lease: 'x' }], /set: lease/],
  ['set', ['a', 1, { labels: { team: 7 } }], /set: labels/],
  ['set', ['a', 1, { reason: 7 }], /set: reason is 7/],
  ['set', ['a', 1, { timeoutMs: 0 }], /set: timeoutMs is 0/],
  ['set', ['a', 1, { signal: new AbortController() }], /set: signal is an object/],
  ['update', ['a', 5n], /value is a bigint/],
  ['update', ['a', 5, { revision: 1 }], /no option 'revision'/],
  ['delete', [undefined], /delete: key is undefined/],
  ['delete', ['a', { ifVersion: 1 }], /no option 'ifVersion'/],
  ['rollback', ['a'], /rollback: version is undefined/],
  ['rollback', ['a', '1'], /rollbackTo/],
  ['get', [7], /get: key is 7/],
  ['get', ['a', { revision: 'x' }], /get: revision is "x"/],
  ['get', ['a', { limit: 1 }], /no option 'limit'/],
  ['history', ['a', { limit: Number.NaN }], /history: limit is NaN/],
  ['history', ['a', { from: 1 }], /no option 'from'/],
  ['list', [{ prefix: 'a' }], /list: prefix is an object/],
  ['list', ['', { revison: 1 }], /no option 'revison'/],
  ['watch', [{ key: 'a' }, { after: '2' }], /watch: after is "2"/],
  ['watch', [{ key: 'a' }, { revision: 2 }], /no option 'revision'/],
  ['watch', [{ key: 'a' }, { after: 1, sendInitialEvents: true }], /sendInitialEvents/],
  ['watch', [{ prefx: 'a' }], /no option 'prefx'/],
  ['watch', [{}], /'key'/],
  ['watch', [{ key: 'a', prefix: 'a' }], /'key'/],
  ['watch', ['a'], /watch/],
])('KvClient.%s rejects when an argument is wrong (case %$)', async (name, values, message) => {
  const { client, kv } = await setUp();
  kv.set('a', '1');
  const call: Loose = (...given) => Reflect.apply(client[name], client, given);
  const error: unknown = await outcomeOf(call, values).catch((error: unknown) => error);
  expect(error).toMatchObject({ code: 'ERR_INVALID_OPTION', outcome: 'not-applied' });
  expect(String(error)).toMatch(message);
  expect(kv.list()).toEqual(['a=1@1']);
});

test('a watch without the option machine rejects', async () => {
  const { kv } = await setUp();
  const client = new KvClient({ proposer: proposerOf(kv), namespace: 'n' });
  await expect(client.watch({ key: 'a' }).next()).rejects.toThrow("give 'machine'");
});

test('a codec that returns no bytes does not delete the key', async () => {
  const { client, kv } = await setUp<Uint8Array>({}, { codec: byteValues() });
  kv.set('a', '1');
  const nothing = undefined as unknown as Uint8Array;
  await expect(client.set('a', nothing)).rejects.toMatchObject({ code: 'ERR_INVALID_OPTION' });
  expect(kv.list()).toEqual(['a=1@1']);
});

test.each([
  [{ namespase: 'n' }, /no option 'namespase'/],
  [{ namespace: 5 }, /namespace is 5/],
  [{ proposer: Promise.resolve() }, /proposer is a promise; accepted: .*propose/],
  [{ codec: { encode: () => Buffer.of() } }, /codec is an object; accepted: .*decode/],
  [{ machine: {} }, /machine/],
  [{ by: 5 }, /by is 5/],
])('KvClient refuses the options %j', async (wrong, message) => {
  const { kv } = await setUp();
  const options = { proposer: proposerOf(kv), namespace: 'n', ...wrong };
  expect(() => new KvClient(options as unknown as KvClientOptions<unknown>)).toThrow(message);
});

test('an undefined option that guards nothing counts as one that was left out', async () => {
  const { client } = await setUp();
  const none = { labels: undefined, lease: undefined, reason: undefined };
  expect(await client.set('a', 1, { ...none, signal: undefined })).toMatchObject({ revision: 1 });
  expect((await client.get('a', { consistency: undefined }))?.content).toBe(1);
});

test.each([
  [{ content: undefined, contentType: 'text/plain' }, /n\/a: .*no content/],
  [{ value: Buffer.from('2') }, /n\/a: .*'value'/],
  [{ content: 'text' }, /n\/a: content is bytes/],
])('proposeWrites refuses a write with %j before it is sent', async (fields, message) => {
  const { kv } = await setUp();
  kv.set('a', '1');
  const sent: unknown[] = [];
  const proposer = proposerOf(kv);
  const watched = {
    ...proposer,
    propose: (command: never) => {
      sent.push(command);
      return proposer.propose(command);
    },
  };
  const writes = [{ namespace: 'n', key: 'a', ...fields } as unknown as Write];
  await expect(proposeWrites(watched, { writes })).rejects.toThrow(message);
  await expect(proposeWrites(watched, undefined as never)).rejects.toThrow('transaction');
  expect(sent).toEqual([]);
});

test('proposeWrites accepts versions, and a write with only a key deletes it', async () => {
  const { client, kv } = await setUp<Uint8Array>({}, { codec: byteValues() });
  for (const key of ['a', 'b']) kv.set(key, key);
  const versions = [];
  for await (const version of client.list()) versions.push({ ...version, key: `${version.key}2` });
  const proposer = proposerOf(kv);
  await proposeWrites(proposer, { writes: versions as unknown as Write[] });
  await proposeWrites(proposer, { writes: [{ namespace: 'n', key: 'a' }] });
  expect(kv.list()).toEqual(['a2=a@1', 'b=b@1', 'b2=b@1']);
});

test('values, labels and bytes from another realm are accepted', async () => {
  const { client, kv } = await setUp();
  const labels = runInNewContext('({ team: "pay" })');
  await client.set('config', runInNewContext('({ port: 8080 })'), { labels });
  expect(await client.get('config')).toMatchObject({ content: { port: 8080 }, labels });
  const content = runInNewContext('new Uint8Array([49])');
  await proposeWrites(proposerOf(kv), { writes: [{ namespace: 'n', key: 'one', content }] });
  expect(kv.list('one')).toEqual(['one=1@1']);
});

test('KvMachine refuses to watch from a revision that is a string, or no key', async () => {
  const { kv } = await setUp();
  const all = { name: 'n/', isPrefix: true };
  const refused = expect.objectContaining({ code: 'ERR_INVALID_OPTION' });
  expect(() => kv.machine.changeAfter('2' as never, all)).toThrow(refused);
  expect(() => kv.machine.changeAfter(2, { key: 'a' } as never)).toThrow(refused);
  expect(() => kv.machine.onChange(undefined as never, () => 0)).toThrow(refused);
});

test.each<[RegExp, ...unknown[]]>([
  [/proposer is undefined/, undefined, {}],
  [/settings is undefined/, 'proposer'],
  [/settings is a list.*keepVersions: 5/, 'proposer', [5]],
  [/no 'keepVersion'/, 'proposer', { keepVersion: 5 }],
  [/no option 'timeout'/, 'proposer', {}, { timeout: 5 }],
])('changeSettings rejects when an argument is wrong: %s', async (message, given, ...rest) => {
  const { kv } = await setUp();
  const proposer = given === 'proposer' ? proposerOf(kv) : given;
  await expect((changeSettings as Loose)(proposer, ...rest)).rejects.toMatchObject({
    code: 'ERR_INVALID_OPTION',
    message: expect.stringMatching(message),
  });
});
