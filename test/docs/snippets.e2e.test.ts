// Every TypeScript block of these pages runs as it stands, and prints what its comments say.
import { execFile } from 'node:child_process';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { beforeAll, describe, expect, test } from 'vitest';
import { bundle } from '../support/bundle.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));
const run = promisify(execFile);

async function blocksOf(page: string): Promise<{ language: string; text: string }[]> {
  const source = await readFile(join(root, page), 'utf8');
  return [...source.matchAll(/```(\w+)\n([\s\S]*?)```/g)].map(([, language = '', text = '']) => ({
    language,
    text,
  }));
}

/** A comment has the whole printed line, and may explain it after a colon: `// 5: the sum`. */
function promisedBy(comment: string, printed = ''): string {
  const isExplained =
    comment.startsWith(`${printed}: `) && /^[\w ,]+$/.test(comment.slice(printed.length + 2));
  return isExplained ? printed : comment;
}

test.each([
  ['500n', '5'],
  ['500n', ''],
  ['true: it was found', 'tr'],
  ['{ max: 5 }', '{ max'],
])('the comment %j does not accept the line %j', (comment, printed) => {
  expect(promisedBy(comment, printed)).not.toBe(printed);
});

test('the README starts with a program, and the commands for a clone', async () => {
  const [program, commands] = await blocksOf('README.md');
  expect(program?.text).toContain('await openCluster(');
  expect(commands?.text).toMatch(/^npm ci\nnpm run example #.*\nnpm test\n/);
});

const PAGES = (await readdir(join(root, 'docs'), { recursive: true }))
  .filter((path) => path.endsWith('.md') && !path.startsWith('api'))
  .map((path) => `docs/${path}`)
  .concat('README.md');

const snippets = await Promise.all(
  PAGES.map(async (page) => {
    // A program that imports `pg` needs a server, so a test in `test/databases` runs it.
    const blocks = (await blocksOf(page)).filter(
      ({ language, text }) => language === 'ts' && !text.includes("from 'pg'"),
    );
    const name = page.replace(/\W/g, '-');
    const texts = blocks.map(({ text }, at) => ({ at, text, name: `${name}-${at}` }));
    return { page, texts };
  }),
);

/** Returns the folder that holds each snippet as a program. */
async function bundleSnippets(): Promise<string> {
  const folder = await mkdtemp(join(tmpdir(), 'coxswain-snippets-'));
  const all = snippets.flatMap(({ texts }) => texts);
  for (const { name, text } of all) await writeFile(join(folder, `${name}.ts`), text);
  const sources = all.map(({ name }) => `${name}.ts`);
  return bundle(sources, folder).finally(() => rm(folder, { recursive: true }));
}

const programs = await bundleSnippets();

const pages = snippets.filter(({ texts }) => texts.length > 0);

test('every guide opens with a sample', async () => {
  const guides = PAGES.filter((page) => page.startsWith('docs/guide/'));
  expect(guides).toContain('docs/guide/state-machines.md');
  // Each of these has its samples under its headings, and `npm run tool -- hosts` or a test runs
  // them.
  for (const guide of guides.filter((each) => !/getting-started|platforms/.test(each))) {
    const [opening] = (await readFile(join(root, guide), 'utf8')).split('\n## ');
    expect.soft(opening, guide).toContain(/production|trouble/.test(guide) ? '```sh\n' : '```ts\n');
  }
});

// Loading the library costs more than most snippets do, so one process runs them all in turn.
// `beforeExit` shows that a snippet has left nothing open, and would have ended by itself.
const RUNNER = `
  import { once } from 'node:events';
  import { mkdtempSync } from 'node:fs';
  const folder = process.cwd();
  for (const name of process.argv.slice(1)) {
    process.chdir(mkdtempSync(folder + '/cwd-'));
    await import(folder + '/' + name + '.mjs');
    setImmediate(() => {});
    await once(process, 'beforeExit');
    process.stdout.write('\\0');
  }`;

/** What each snippet has printed, or why it has failed. */
const outputs = new Map<string, string>();

beforeAll(async () => {
  const names = pages.flatMap(({ texts }) => texts.map(({ name }) => name));
  while (outputs.size < names.length) {
    const left = names.slice(outputs.size);
    const args = ['--input-type=module', '--eval', RUNNER, ...left];
    const { stdout } = await run('node', args, { cwd: programs, timeout: 180_000 }).catch(
      (error) => ({ stdout: `${error.stdout}failed or never ended: ${error.stderr}` }),
    );
    for (const [at, text] of stdout.split('\0', left.length).entries()) outputs.set(left[at], text);
  }
}, 400_000);

describe.each(pages)('$page', ({ texts }) => {
  test.each(texts)('snippet $at runs', ({ name, text }) => {
    const stdout = outputs.get(name) ?? '';
    const comments = [...text.matchAll(/console\.log\(.*;\s*\/\/ (.*)$/gm)].map(([, said]) => said);
    const lines = stdout.trimEnd().split('\n');
    expect(comments).not.toEqual([]);
    expect(lines).toEqual(comments.map((said, at) => promisedBy(said, lines[at])));
  });
});
