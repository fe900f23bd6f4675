// Which member runs a migration, and so has its event loop blocked.
import { expect, test } from 'vitest';
import { chooseSource } from '../../src/cluster/rules/index.ts';
import { AbsentMembers } from '../../src/node/peers/absent-members.ts';

test.each([
  ['three voters', 'abc', [], 'b'],
  ['three voters and a fourth that catches up', 'abc', [{ id: 'd' }], 'b'],
  ['two voters', 'ab', [], 'a'],
  ['two voters, of which one is being replaced', 'ab', [{ id: 'c', replaces: 'b' }], 'a'],
  ['two voters and a third that catches up', 'ab', [{ id: 'c' }], undefined],
])('the source of a version with %s', (_, voters, joining, source) => {
  const { comingVoters } = new AbsentMembers({ config: { joining } });
  expect(chooseSource({ leader: 'a', voters: [...voters] }, true, comingVoters.length)).toBe(
    source,
  );
});
