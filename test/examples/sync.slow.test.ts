// The tenth and eleventh example: a configuration centre, and what resolvers make of a conflict.
import { expect, test } from 'vitest';
import { prepareExample } from '../support/run-example.ts';

const runCentre = await prepareExample('10-config-centre');
const runConflicts = await prepareExample('11-conflicts');

test('of two that change a key at once one is told, and a rollback undoes it', async () => {
  const { stdout } = await runCentre();
  expect(stdout).toMatch(/anna is told: the key payments\/limits was last written at revision \d/);
  expect(stdout).toMatch(/3 {2}rollback {2}anna {2}\{"perMinute":100\}/);
  expect(stdout).toContain('has {"beta":true,"db.host":"db.prod","timeoutMs":30}');
  expect(stdout).toContain('back at {"beta":false,"db.host":"db.prod","timeoutMs":3000}');
});

test('a merge keeps what both sites have changed', async () => {
  const { stdout } = await runConflicts();
  expect(stdout).toContain('one: concurrentModification');
  expect(stdout).toMatch(/threeWayJson +merged +\{"open":8,"close":20/);
  expect(stdout).toMatch(/lastWriterWins +source +\{"open":9,"close":20/);
  // The order of the new days follows the times of the writes, which may share a millisecond.
  expect(stdout).toMatch(
    /both have merged to \{"close":20,"days":\["mon","tue",("wed","sat"|"sat","wed")\],"open":8\}/,
  );
});
