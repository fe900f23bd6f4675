import { existsSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, onTestFinished, test } from 'vitest';
import { start } from '../../support/cli.ts';
import { served, until } from '../../support/http/served.ts';

async function centre() {
  const { urls } = await served();
  const env = { COXSWAIN_URLS: urls.join() };
  return (line, input = '', more = {}) =>
    start(line.split(' '), { env, stdin: Buffer.from(input), ...more }).ended;
}

test('a long import warns first, prints a summary, and its printed command undoes it', async () => {
  const run = await centre();
  await run('set shop/old 1');
  await run('settings --keep-revisions 2500');
  const file = Array.from({ length: 1500 }, (_, at) => `K${at}=1`).join('\n');
  const { complaint, out } = await run('import - --format env --into shop --delete-missing', file);
  expect(complaint).toMatch(/^note: 1501 writes are not atomic.*\nwarning: .*keepRevisions/);
  expect(out).toMatch(/^(add +K\d+\n){20}… and 1481 more\n1500 added, 0 changed, 1 deleted/);
  const [, undo] = /To undo it, if .*: npx coxswain (.*)/.exec(out);
  const refused = await run(undo);
  expect(refused.code).toBe(2);
  await run(/run: coxswain (.*)/.exec(refused.complaint)[1]);
  expect((await run(undo)).out).toContain('1 created, 0 changed, 1500 deleted');
  expect((await run('namespaces')).out).toBe('NAMESPACE  KEYS\nshop       1\n');
});

test('flags for many keys never act on one key, and the other way round', async () => {
  const run = await centre();
  await run('set a/x 1');
  for (const [line, about] of [
    ['delete a', 'add --prefix'],
    ['delete a/x --dry-run', '--dry-run needs --prefix'],
    ['rollback a/x 1 --revision 1', 'either VERSION'],
    ['rollback a/x 1 --dry-run', '--dry-run needs --revision'],
    ['delete a/ --prefix', 'the prefix is empty'],
    ['rollback a/ --revision 0', 'the prefix is empty'],
    ['import - --format env --into a/', 'the prefix is empty'],
    ['export a/', 'the prefix is empty'],
    ['import - --format env --into a --delete-missing', 'add --force'],
    ['import - --format xml --into a', ': --format is "xml"'],
    ['settings --keep-versions 0', ': --keep-versions is a whole number'],
    ['settings --max-bytes lots', 'takes a size'],
    ['set a/x 2 --ttl 0', '--ttl is "0"'],
  ]) {
    expect(await run(line), line).toMatchObject({
      code: 2,
      complaint: expect.stringContaining(about),
    });
  }
  expect((await run('delete a --prefix --dry-run')).out).toContain(
    'nothing was written: 1 deleted',
  );
  await run('set a/x2 1');
  expect((await run('delete a/x --prefix --dry-run')).out).toContain("also matches 'x2'");
  expect((await run('get a/x')).out).toBe('1\n');
});

test('settings, compact and --ttl take effect', async () => {
  const run = await centre();
  const { settings } = JSON.parse((await run('settings --max-bytes 1.5MiB --json')).out);
  expect(settings.maxBytes).toBe(1.5 * 2 ** 20);
  await run('set a/x 1 --ttl 1ms');
  await until(async () => expect((await run('get a/x')).code).toBe(1));
  expect((await run('export a --revision 1')).out).toContain('"x": 1');
  expect((await run('compact')).out).toContain('257 bytes of history were freed');
  expect((await run('export a --revision 1')).complaint).toContain('ERR_COMPACTED');
});

test('an export without keys names the namespaces that exist', async () => {
  const run = await centre();
  await run('set flags/x 1');
  expect(await run('export flgas')).toMatchObject({
    code: 0,
    complaint: 'warning: flgas has no keys; these namespaces exist: flags\n',
  });
});

test('a backup goes through a pipe into restore, and never onto a terminal', async () => {
  const run = await centre();
  const folder = mkdtempSync(join(tmpdir(), 'coxswain-cli-'));
  onTestFinished(() => rmSync(folder, { recursive: true }));
  await run('set a/x 1');
  expect((await run('backup -', '', { isInteractive: true })).code).toBe(2);
  const { bytes } = await run('backup -');
  expect(existsSync('-')).toBe(false);
  const steps = new Set();
  const progress = (text) => steps.add(text.slice(0, 6));
  const restored = await run(`restore - --data ${folder}/new --name new`, bytes, { progress });
  expect([restored.code, ...steps]).toEqual([0, 'step 1', 'step 2', 'step 3']);
});
