// What the commands for keys say about likely mistakes, and about what an undo will do.
import { KvClient, proposeWrites } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { start } from '../../support/cli.ts';
import { served } from '../../support/http/served.ts';

async function centre() {
  const { leader, url } = await served();
  const run = (line, input = '') =>
    start(line.split(' '), { env: { COXSWAIN_URLS: url }, stdin: Buffer.from(input) }).ended;
  const shop = new KvClient({ proposer: leader, namespace: 'prod.shop' });
  await shop.set('beta', true);
  return { leader, run, shop };
}

const release = (from, to) => `{"value":${from},"rollout":{"value":${to},"percent":1}}`;

test.each([
  ['true', 'False', 'from a boolean to a string'],
  ['"1.2.3"', '2', 'from a string to a number'],
  ['{"a":1}', '[]', 'from an object to a list'],
  ['true', release(true, '"False"'), 'from a boolean to a string'],
  [release(true, false), 'False', 'from a boolean to a string'],
  ['1.9', '1.10', 'other digits'],
  ['1', '1234e56', 'other digits'],
  ['{"v":1}', '{"v":2.0}', 'other digits'],
])('set refuses to replace %s with %s, unless it is forced', async (before, after, cause) => {
  const { run } = await centre();
  await run(`set a/x ${before}`);
  const refusal = { code: 2, complaint: expect.stringContaining(cause) };
  expect(await run(`set a/x ${after}`)).toMatchObject(refusal);
  expect((await run(`set a/x ${after} --force`)).out).toContain('version 2');
});

test('set starts and ends a release, and takes null, long IDs and explicit strings', async () => {
  const { run } = await centre();
  const values = [release(true, false), '{"value":false}', 'true', 'null', '1795292668348461057'];
  for (const value of [...values, '1.10 --string']) {
    expect(await run(`set prod.shop/beta ${value}`), value).toMatchObject({
      code: 0,
      complaint: '',
    });
  }
});

test('a rollback fails for a prefix without history, but can be repeated', async () => {
  const { run } = await centre();
  expect((await run('rollback prod.shop/btea --revision 0')).code).toBe(1);
  for (const _ of [1, 2]) expect((await run('rollback prod.shop --revision 0')).code).toBe(0);
});

test('set --ttl warns only when it replaces a permanent key', async () => {
  const { run } = await centre();
  const { complaint } = await run('set prod.shop/beta false --ttl 1h');
  expect(complaint).toMatch(/was a permanent key.*rollback prod.shop\/beta 1 /);
  expect((await run('set prod.shop/beta false --ttl 1h')).complaint).toBe('');
  expect((await run('set prod.shop/new false --ttl 1h')).complaint).toBe('');
});

test.each([
  ['rollback NS --revision 1', 1],
  ['rollback NS --revision 1 --dry-run --diff --json', 1],
  ['rollback NS/beta 1', 1],
  ['delete NS --prefix', 0],
  ['delete NS/beta', 1],
  ['list NS', 0],
  ['get NS/beta', 1],
  ['history NS/beta', 1],
  ['set NS/beta true', 0],
  ['import - --format env --into NS', 0],
])('%s warns of a misspelt namespace, and exits with %i', async (line, code) => {
  const { run } = await centre();
  const misspelt = await run(line.replace('NS', 'prod.shpo'), 'a=1');
  expect(misspelt.code).toBe(code);
  expect(misspelt.complaint).toMatch(/^warning: .*prod\.shpo.*prod\.shop/);
  expect((await run(line.replace('NS', 'prod.shop'), 'a=1')).complaint).toBe('');
});

test('a new namespace with an ordinary name causes no warning', async () => {
  const { run } = await centre();
  for (const name of ['dev.shop', 'prod.shop2', 'prod.shop3', 'a', 'b']) {
    expect((await run(`set ${name}/beta true`)).complaint).toBe('');
  }
});

test('changes blames the name only if the namespace has no keys', async () => {
  const { run } = await centre();
  expect((await run('changes prod.shop --since 2099-01-01T00:00Z')).complaint).toMatch(
    /exists, but no change was found with --since 2099/,
  );
  expect((await run('changes prod-shop')).complaint).toMatch(/exact name/);
});

test('list shows invisible characters, but --json and get do not', async () => {
  const { run, shop } = await centre();
  for (const key of ['beta ', ' beta', 'beta\u200b']) await shop.set(key, 'a\u00a0b');
  const { out } = await run('list prod.shop');
  for (const text of ['beta\\u0020', '\\u0020beta', 'beta\\u200b', 'a\\u00a0b']) {
    expect(out).toContain(text);
  }
  expect((await run('list prod.shop --json')).out).toContain('"beta "');
  expect((await run('get prod.shop/beta\u200b')).out).toBe('a\u00a0b\n');
});

test('changes has a line for each author, and says what an undo takes back', async () => {
  const { leader, run } = await centre();
  expect((await run('changes')).complaint).toBe('');
  const write = (key, by) => ({ namespace: 'prod.shop', key, content: Buffer.from('1'), by });
  await proposeWrites(leader, {
    writes: [write('a', 'anna'), write('b', 'ci'), write('c', 'anna')],
  });
  const { out } = await run('changes prod.shop');
  expect(out).toMatch(/^4 +1 .* anna .* a, c$/m);
  expect(out).toMatch(/^4 +1 .* ci .* b$/m);
  expect((await run('changes --limit 1')).complaint).toMatch(/undo takes back all/);
});

test('rollback --diff prints both values, and writes them without --dry-run', async () => {
  const { run, shop } = await centre();
  await shop.set('gone', 1);
  await shop.set('beta', false);
  await shop.delete('gone');
  await shop.set('new', 2);
  const diff = 'change beta\n- false\n+ true\nadd gone\n+ 1\ndelete new\n- 2\n';
  const line = 'rollback prod.shop --revision 2 --diff';
  const { out } = await run(`${line} --dry-run`);
  expect(out).toContain(diff);
  expect(out).toMatch(/--if-revision 5\n$/);
  const { differences } = JSON.parse((await run(`${line} --dry-run --json`)).out);
  expect(differences[0]).toMatchObject({ stored: { text: 'false' }, restored: { text: 'true' } });
  expect((await run(line)).out).toContain(diff);
  expect((await shop.get('beta')).content).toBe(true);
  expect((await run('rollback prod.shop/beta 1 --diff')).code).toBe(2);
});

test('a rollback restores each key with its own lifetime, and shows the deadlines', async () => {
  const { run, shop } = await centre();
  const lease = await shop.grant(60_000);
  await shop.set('node', 'up', { lease });
  await run('set prod.shop/link ann --ttl 1h');
  const deadline = new Date((await shop.get('link')).expiresAt).toISOString();
  await run('set prod.shop/link bob --keep-ttl');
  await shop.set('beta', true, { ttlMs: 60_000 });
  await shop.delete('link');
  await shop.revoke(lease);
  const { out } = await run('rollback prod.shop --revision 4 --diff');
  expect(out).toMatch(/^change beta\n {2}true\n- \(expires .*1 stay deleted/s);
  expect((await run('list prod.shop')).out).toContain(`"bob" (expires ${deadline})`);
  expect((await run('history prod.shop/node')).out).toContain(`(expires with lease ${lease})`);
  expect((await run('rollback prod.shop/node 1')).out).toMatch(/is absent, because version 1/);
  expect((await run('set prod.shop/beta false --ttl 1h')).complaint).toMatch(/was a permanent key/);
});

test('the option that made expired keys permanent is refused, with its remedy', async () => {
  const { run, shop } = await centre();
  const refused = await run('rollback prod.shop --revision 1 --restore-expired');
  expect(refused).toMatchObject({ code: 2, complaint: expect.stringContaining('leave out') });
  await expect(shop.rollbackPrefix('', 1, { restoreExpired: true })).rejects.toThrow(
    /leave it out/,
  );
  await shop.rollbackPrefix('', 1, { restoreExpired: false });
});

test('a nested export keeps names in brackets whole, and can be imported again', async () => {
  const { run } = await centre();
  const file = { hosts: { '[a.b]': { port: 1 }, '[a.c': 2, '[a.d]': 3, '[a.e': 4 } };
  expect((await run('import - --format json --into s', JSON.stringify(file))).complaint).toBe('');
  expect(JSON.parse((await run('export s --nested')).out)).toEqual(file);
});
