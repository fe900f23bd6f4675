// The pages of docs/reference, by path.
import { readTree } from '../tidy/tree.ts';
import { writeErrors } from './errors-page.ts';
import { writeOptions } from './options-page.ts';

export function writeReference(root: string): ReadonlyMap<string, string> {
  const { sources } = readTree(root);
  return new Map([
    ['docs/reference/options.md', `${writeOptions(sources)}\n`],
    ['docs/reference/errors.md', `${writeErrors(sources)}\n`],
  ]);
}
