// Messages, alerts, comments, the inspector and the examples name pages by their paths.
// The structure check covers the links between pages.
import { existsSync, readdirSync, readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { listAnchors } from '../../tools/tidy/markdown.ts';

/** A path to a page, with its anchor, unless the path is a part of a URL. */
const LINK = /(?<![\w:/.-])(?:coxswain\/)?((?:[\w.-]+\/)*[\w-]+\.md)(?:#([\w-]+))?/g;

function brokenLinksIn(text: string): string[] {
  const leadsNowhere = ([, path, anchor]: RegExpExecArray) => {
    if (!existsSync(path)) return true;
    const lines = readFileSync(path, 'utf8').split('\n');
    return anchor !== undefined && !listAnchors({ path, lines }).has(anchor);
  };
  return [...text.matchAll(LINK)].filter(leadsNowhere).map(([link]) => link);
}

/** Returns the files that are not pages, with concatenated strings joined. */
function codeIn(directory: string): string {
  return readdirSync(directory, { recursive: true, encoding: 'utf8' })
    .filter((name) => /\.([cm]?[jt]s|html|sh|conf|ya?ml)$/.test(name))
    .filter((name) => !name.includes('node_modules'))
    .map((name) => readFileSync(`${directory}/${name}`, 'utf8'))
    .join('\n')
    .replace(/['"`] \+\s+['"`]/g, '');
}

test('every page and heading that the library or an example names exists', () => {
  const code = codeIn('src') + codeIn('examples');
  expect(code).toContain('coxswain/docs/guide/platforms.md#hot-reload');
  expect(brokenLinksIn(code)).toEqual([]);
  // Nobody could check an anchor that is appended to a constant.
  expect(code.match(/\$\{\w+\}#[a-z]+-[a-z-]+/g)).toBeNull();
});

test.each(['coxswain/docs/guide/gone.md', 'docs/guide/platforms.md#gone', 'platforms.md'])(
  'the link %s counts as broken',
  (link) => expect(brokenLinksIn(`see ${link}.`)).toEqual([link]),
);
