// A name that no page shows may change in any release, so a shorter page must not hide one.
import { readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { SHOWN_NAMES } from '../../tools/verify/released-examples.ts';

test('the manual or an example still shows every name that the last release has shown', () => {
  const words = ['docs', 'examples'].flatMap((directory) =>
    readdirSync(directory, { recursive: true, encoding: 'utf8' })
      .filter((name) => /\.(md|ts)$/.test(name) && !/^api\b|node_modules|^upgrading/.test(name))
      .flatMap((name) => readFileSync(`${directory}/${name}`, 'utf8').match(/\w+/g) ?? []),
  );
  const shown = new Set(words);
  const names = readFileSync(SHOWN_NAMES, 'utf8').match(/(?<= )\w+$/gm);
  expect(names).toContain('openCluster');
  expect(names.filter((name) => !shown.has(name))).toEqual([]);
});
