// Every TypeScript block of these pages runs as it stands, and prints what its comments say.
import { execFile } from 'node:child_process';
import { mkdtemp, readdir, readFile, rm, writeFile } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { describe, expect, test } from 'vitest';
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

test('the README starts with the two commands', async () => {
  const [example, tests] = await blocksOf('README.md');
  expect(example?.text).toMatch(/^npm ci && npm run example #/);
  expect(tests?.text).toMatch(/^npm ci && npm test #/);
});

/** The pages about databases need servers, so the tests in `test/databases` run theirs. */
const PAGES = (await readdir(join(root, 'docs'), { recursive: true }))
  .filter((path) => path.endsWith('.md') && !/^api|database|growing-data/.test(path))
  .map((path) => `docs/${path}`)
  .concat('README.md');

const snippets = await Promise.all(
  PAGES.map(async (page) => {
    const blocks = (await blocksOf(page)).filter(({ language }) => language === 'ts');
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

test('most guides have snippets', () => expect(pages.length).toBeGreaterThan(25));

describe.each(pages)('$page', ({ texts }) => {
  test.concurrent.each(texts)('snippet $at runs', async ({ name, text }) => {
    const cwd = await mkdtemp(join(programs, 'cwd-'));
    const { stdout } = await run('node', [join(programs, `${name}.mjs`)], { cwd });
    const comments = [...text.matchAll(/console\.log\(.*;\s*\/\/ (.*)$/gm)].map(([, said]) => said);
    const lines = stdout.trimEnd().split('\n');
    expect(comments).not.toEqual([]);
    expect(lines).toEqual(comments.map((said, at) => promisedBy(said, lines[at])));
  });
});
