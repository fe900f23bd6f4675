// A `legacyTest` vanishes without a trace if the project `legacy` overlooks its file.
import { expect, test } from 'vitest';
import { testsImporting } from '../../tools/compile/importing-tests.ts';

test('the tests for both modes are found in every directory that has some', () => {
  const folders = testsImporting('test/support/machine-mode.ts').map((path) => path.split('/')[1]);
  expect(folders).toEqual(expect.arrayContaining(['cluster', 'unit']));
});
