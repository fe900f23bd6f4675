// The pages of docs/reference, by path.
import { readTree } from '../tidy/tree.ts';
import { writeErrors } from './errors-page.ts';
import { writeOptions } from './options-page.ts';
import { writeTypes } from './types-page.ts';

export function writeReference(root: string): ReadonlyMap<string, string> {
  const tree = readTree(root);
  const { sources } = tree;
  return new Map([
    ['docs/reference/options.md', `${writeOptions(sources)}\n`],
    ['docs/reference/types.md', `${writeTypes(tree)}\n`],
    ['docs/reference/errors.md', `${writeErrors(sources)}\n`],
  ]);
}
