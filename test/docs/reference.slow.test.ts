// The pages of docs/reference are what the sources say.
import { fileURLToPath } from 'node:url';
import { expect, test } from 'vitest';
import { writeReference } from '../../tools/reference/write.ts';
import { readPage } from '../support/docs/pages.ts';

const root = fileURLToPath(new URL('../..', import.meta.url));

test.each([...writeReference(root)])(
  '%s is up to date (npm run tool -- reference writes it again)',
  async (path, text) => {
    expect(await readPage(path)).toBe(text);
  },
);
