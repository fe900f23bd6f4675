// Reviewing, promoting and undoing changes of configuration, by commands and over HTTP.
import { importKeys } from 'coxswain/config';
import { proposeWrites } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { start } from '../../support/cli.ts';
import { ask, served } from '../../support/http/served.ts';

const ADMIN = 'the-token-of-the-admin';
const DEV = 'the-token-of-a-developer';
const tokens = [
  { name: 'ann', token: ADMIN, may: 'admin' },
  { name: 'dev', token: DEV, grants: [{ may: 'read', namespaces: ['dev.*'] }] },
];

async function centre() {
  const { leader, url } = await served({ handler: { tokens } });
  const env = { COXSWAIN_URLS: url, COXSWAIN_TOKEN: ADMIN };
  const run = (line, input = '') =>
    start(line.split(' '), { env, stdin: Buffer.from(input) }).ended;
  return {
    leader,
    url,
    run,
    load: (flags, yaml) => run(`import - --format yaml --into ${flags}`, yaml),
    keys: async (name) => JSON.parse((await run(`export ${name}`)).out),
    post: (query, body, headers?) =>
      ask(url, `POST /v1/import/${query}`, { body, headers, token: ADMIN }),
  };
}

test('--diff prints both values, without distant lines and control characters', async () => {
  const { load } = await centre();
  await load('a', '{ gone: 1, list: [1, 2, 3, 4, 5, 6], pool: 10, same: 1 }');
  const file =
    '{ list: [1, 2, 3, 4, 5, 7], pool: 20, same: 1, t: { $type: text/x, $text: "\\e" } }';
  const flags = 'a --overwrite --delete-missing --dry-run --diff';
  const { out } = await load(flags, file);
  expect(out).toContain(
    'delete gone\n- 1\nchange list\n  …\n    3,\n    4,\n    5,\n-   6\n+   7\n',
  );
  expect(out).toContain('change pool\n- 10\n+ 20\nadd t\n+ (text/x)\n+ \\');
  expect(out).toMatch(/1 added, 2 changed, 1 deleted, 1 unchanged\n.* --if-revision 4\n$/);
  const { differences, revision } = JSON.parse((await load(`${flags} --json`, file)).out);
  expect(revision).toBe(4);
  expect(differences[2]).toMatchObject({
    key: 'pool',
    stored: { text: '10' },
    file: { text: '20' },
  });
});

test('--diff escapes what a reviewer cannot see, and no other text', async () => {
  const { load } = await centre();
  const diff = async (file) => (await load('a --dry-run --diff', JSON.stringify(file))).out;
  const hidden = ['200b', '00a0', 'feff', '00ad', 'fe0f', '3164', '0301', 'db40\\udc41'];
  for (const text of [...hidden.map((code) => `e\\u${code}`), 'é 用户 हिंदी 🚣']) {
    const value = JSON.parse(`"${text}"`);
    expect(await diff({ [value]: value })).toContain(`add ${text}\n+ "${text}"\n`);
  }
  expect(await diff({ 'k ': { $type: 'text/x', $text: ' a  \n\nb' } })).toContain(
    'add k\\u0020\n+ (text/x)\n+  a \\u0020\n+ \n+ b\n',
  );
});

test('--exit-code reports every kind of drift, and only with a dry run', async () => {
  const { load } = await centre();
  await load('a', '{ x: 1, z: 1 }');
  for (const [flags, file, code] of [
    ['--dry-run', 'x: 1', 0],
    ['--dry-run', 'x: 2', 1],
    ['--dry-run', 'w: 2', 1],
    ['--dry-run --delete-missing', 'x: 1', 1],
    ['--dry-run --delete-missing --except z', 'x: 1', 0],
    ['--overwrite', 'x: 2', 2],
  ]) {
    expect((await load(`a --exit-code ${flags}`, file)).code, `${flags} ${file}`).toBe(code);
  }
});

test.each([
  ['set a/p/x 5', 1],
  ['set a/p/new 5', 1],
  ['delete a/p/z', 1],
  ['set a/other 5', 0],
])("after '%s', --if-revision exits with %i", async (line, code) => {
  const { keys, load, run } = await centre();
  await load('a/p/', '{ x: 1, z: 1 }');
  await run(line);
  expect((await load('a/p/ --overwrite --if-revision 99', 'x: 2')).code).toBe(2);
  expect((await load('a/p/ --overwrite --if-revision 2', 'x: 2')).code).toBe(code);
  expect((await keys('a/p/')).x === 2).toBe(code === 0);
});

test('--except neither writes nor deletes its keys, and refuses a misspelt name', async () => {
  const { keys, load } = await centre();
  await load('a/p/', '{ db: { host: prod, only: 1 }, x: 1 }');
  const flags = 'a/p/ --overwrite --delete-missing --except db.,db.h';
  const file = '{ db: { host: dev, new: 1 }, x: 2 }';
  expect((await load(`${flags},pasword`, file)).complaint).toContain("'pasword' has no effect");
  expect((await load(`${flags},x* --force`, file)).complaint).toContain('without *');
  expect((await keys('a/p/')).x).toBe(1);
  const { out } = await load(flags, file);
  expect(await keys('a/p/')).toEqual({ 'db.host': 'prod', 'db.only': 1, x: 2 });
  expect(out).toContain('3 excluded');
  expect((await load('a --except db.,', 'x: 1')).complaint).toContain('--except is');
});

test.each([
  ['{"flag":"false"}', "the type of 'flag' changes from a boolean to a string"],
  ['{"flag":{"$text":"true"}}', 'from a boolean to content that is not JSON'],
  ['{"pay":{"value":true}}', 'parts of a stored object or list'],
  ['{"hosts[0]":"a"}', 'parts of a stored object or list'],
  ['{"b":{"value":1,"rollout":{"value":2}}}', 'a gradual release becomes several keys'],
  ['{"b":[1.10]}', 'other digits'],
  ['{"version":1.10,"b":1}', 'other digits'],
])('a dry run lists the mistake in %s, and an import needs force', async (content, text) => {
  const { keys, leader, load, post } = await centre();
  await load('a', '{ flag: false, hosts: [a], pay: { $value: { value: false } }, version: 1.1 }');
  const before = await keys('a');
  const options = { proposer: leader, namespace: 'a', content, format: 'json', overwrite: true };
  const warnings = [expect.stringContaining(text)];
  expect(await importKeys({ ...options, dryRun: true })).toMatchObject({ warnings });
  expect((await post('a?overwrite&dryRun', content)).json()).toMatchObject({ warnings });
  await expect(importKeys(options)).rejects.toThrow(text);
  expect((await post('a?overwrite', content)).status).toBe(400);
  expect(await load('a --overwrite', content)).toMatchObject({ code: 2, complaint: warnings[0] });
  expect(await keys('a')).toEqual(before);
  expect((await load('a --overwrite --force', content)).code).toBe(0);
  expect(await keys('a')).not.toEqual(before);
});

test('a prefix without a separator is refused, also with --force', async () => {
  const { load } = await centre();
  expect((await load('a/café --force', 'x: 1')).complaint).toContain("'café' has no separator");
});

test('HTTP refuses a revision that the cluster does not have', async () => {
  const { keys, load, post, url } = await centre();
  await load('a', 'x: 1');
  for (const path of ['a/x', 'a/']) {
    expect((await ask(url, `GET /v1/keys/${path}?revision=2`, { token: ADMIN })).status).toBe(400);
  }
  expect((await post('a?overwrite', '{"x":2}', { 'if-match': '"2"' })).status).toBe(400);
  expect(await keys('a')).toEqual({ x: 1 });
});

test('a kept key, a value of the same type and a repeated value give no warning', async () => {
  const { load } = await centre();
  await load('a', '{ flag: false, count: 1 }');
  expect((await load('a', 'flag: "x"')).complaint).toBe('');
  const file = '{ flag: true, count: -2, count: -2, b.c: [1], b: { c: [1] } }';
  expect(await load('a --overwrite', file)).toMatchObject({ code: 0, complaint: '' });
});

test('over HTTP, skip leaves out positions of the preview, and needs its revision', async () => {
  const { keys, load, post } = await centre();
  await load('a', '{ gone: 1, x: 1, x2: 1 }');
  const send = async (skip, headers = { 'if-match': '"3"' }) => {
    const query = `a?overwrite&deleteMissing&except=db.&skip=${skip}`;
    return (await post(query, '{"x":2,"x2":2,"db.a":1,"z":2}', headers)).status;
  };
  expect([await send('0', {}), await send('x'), await send('2-1')]).toEqual([400, 400, 400]);
  expect([await send('0-1,3'), await send('0')]).toEqual([200, 412]);
  expect(await keys('a')).toEqual({ gone: 1, x: 1, x2: 2 });
});

test('a printed undo reaches its cluster, although COXSWAIN_URLS names another', async () => {
  const [own, other] = await Promise.all([centre(), centre()]);
  await other.load('a', 'x: 1');
  const { out } = await own.load(`a --token ${ADMIN}`, 'x: 2');
  expect(out).not.toContain(ADMIN);
  await other.run(/npx coxswain (.*)/.exec(out)[1]);
  expect([await own.keys('a'), await other.keys('a')]).toEqual([{}, { x: 1 }]);
});

test('changes shows a deleted namespace, and only the readable part of a transaction', async () => {
  const { leader, run } = await centre();
  const content = Buffer.from('1');
  const writes = ['dev.a', 'prod.a', '.sync'].map((namespace) => ({
    namespace,
    key: 'x',
    content,
  }));
  await proposeWrites(leader, { writes, by: 'ci' });
  await run('delete prod.a --prefix --reason oops');
  expect((await run('changes')).out.replace(/\S+Z/g, 'T').replace(/ +/g, ' ')).toBe(
    'REVISION UNDO TIME BY NAMESPACE KEYS REASON\n' +
      '4 3 T ann prod.a x (1 deleted) oops\n3 0 T ci dev.a x\n3 0 T ci prod.a x\n',
  );
  expect(JSON.parse((await run(`changes --json --token ${DEV}`)).out).namespace).toBe('dev.a');
  expect((await run(`changes prod.a --token ${DEV}`)).code).toBe(2);
  expect((await run('history prod.a/x')).out).toMatch(/VALUE +REVISION\n.* 4\n.* 2\n$/);
});

test('changes follows all pages, and says when its list is not complete', async () => {
  const { leader, run } = await centre();
  for (let at = 0; at < 120; at++) {
    const writes = [{ namespace: 'a?&', key: `k+${at}`, content: Buffer.from('1') }];
    await proposeWrites(leader, { writes });
  }
  const count = async (flags) => {
    const { complaint, out } = await run(`changes --json ${flags}`);
    return [out.split('\n').length - 1, complaint];
  };
  expect(await count('--since 12h')).toEqual([120, '']);
  expect(await count('--since 2999-01-01T00:00Z')).toEqual([0, '']);
  expect(await count('a?&/k+11')).toEqual([11, '']);
  expect(await count('a?&')).toEqual([20, expect.stringContaining('raise --limit')]);
  expect(await count('--since yesterday')).toEqual([0, expect.stringContaining('--since is')]);
  await run('compact --revision 110');
  expect(await count('--since 12h')).toEqual([10, expect.stringContaining('up to revision 110')]);
  expect(await count('--since 2999-01-01T00:00Z')).toEqual([0, '']);
});

test('writes to another namespace do not void the plan of an import over HTTP', async () => {
  const { keys, load, post, run } = await centre();
  await load('a', 'x: 1');
  await run('settings --keep-revisions 2');
  await load('b', '{ p: 1, q: 1, r: 1, s: 1, t: 1 }');
  for (const value of [2, 3]) await run(`set b/p ${value}`);
  expect((await post('a?overwrite', '{"x":2}', { 'if-match': '"1"' })).status).toBe(200);
  expect(await keys('a')).toEqual({ x: 2 });
});
