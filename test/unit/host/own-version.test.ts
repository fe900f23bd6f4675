import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { OWN_VERSION } from '../../../src/host/index.ts';

test('the source names the version that package.json has', () => {
  expect(OWN_VERSION).toBe(JSON.parse(readFileSync('package.json', 'utf8')).version);
});
