// The playground is checked in as one file, so that people can open it without building anything.
import { execFileSync } from 'node:child_process';
import { mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { readPage } from '../support/docs/pages.ts';

test('docs/playground.html is up to date (npm run tool -- playground writes it anew)', async () => {
  const folder = mkdtempSync(join(tmpdir(), 'coxswain-playground-'));
  try {
    const path = join(folder, 'playground.html');
    execFileSync('node', ['tools/page/write-playground.js', path]);
    // A difference of two long lines would say nothing.
    const isSame = readFileSync(path, 'utf8') === (await readPage('docs/playground.html'));
    expect(
      isSame,
      'docs/playground.html is older than its source: npm run tool -- playground',
    ).toBe(true);
  } finally {
    rmSync(folder, { recursive: true });
  }
});

test('the README links to the playground', async () => {
  expect(await readPage('README.md')).toContain('](docs/playground.html)');
});
