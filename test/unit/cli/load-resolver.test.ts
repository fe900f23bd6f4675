// The forms in which a module of `serve --resolver` may export its parts.
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { loadResolver } from '../../../src/cli/load-modules.ts';
import { tempFolder } from '../../support/open-cluster/members.ts';

const OWN = "{ name: 'own', resolve() {} }";

function load(name: string, text: string) {
  const path = join(tempFolder(), name);
  writeFileSync(path, text);
  return loadResolver(path);
}

test.each([
  ['named.mjs', `export const resolver = ${OWN};`],
  ['default.mjs', `export default ${OWN};`],
  ['whole.cjs', `module.exports = ${OWN};`],
  ['named.cjs', `module.exports = { resolver: ${OWN} };`],
  ['compiled.cjs', `exports.__esModule = true; exports.default = ${OWN};`],
])('serve finds the resolver in %s', async (name, text) => {
  expect((await load(name, text)).resolver?.name).toBe('own');
});

test('serve refuses a module without a resolver', async () => {
  await expect(load('other.mjs', 'export const one = 1;')).rejects.toThrow('exports no resolver');
});
