// Two clusters of real processes run a custom machine, and sync with the application's own parts.
import { expect, test } from 'vitest';
import { prepareExample } from '../support/run-example.ts';

const runExample = await prepareExample('26-sync-parts', 'member');

test('two clusters merge, roll back and stop a deletion with their own parts', async () => {
  const { stdout } = await runExample();
  expect(stdout.trim().split('\n')).toEqual([
    'the resolver has merged two concurrent sales: both sites have the buyers ann, bob',
    'eu has lost its leader, and gave out receipt 2: both sites have the buyers ann, bob, cy',
    'eu has rolled the key back to its first version: both sites have the buyers ann',
    'the detector at eu has stopped a deletion: tea (versionConflict)',
    'eu still has the buyers ann',
  ]);
});
