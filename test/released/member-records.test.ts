// The records of two healing members: a leader of 0.4.0 has removed c, and one of 0.5.0 d.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { expectedIn, planMembers } from '../../src/cluster/rules/index.ts';

const file = new URL('member-records-0.5.json', import.meta.url);
const { members: records } = JSON.parse(readFileSync(file, 'utf8'));
const [a, c, d] = [...'acd'].map((id) => ({ id, address: `${id}:7400` }));

test('a record of 0.4.0 holds back upgrades only while its member is listed', () => {
  expect([expectedIn(records, [a, c]), expectedIn(records, [a])]).toEqual([['c', 'd'], ['d']]);
});

test('each member returns as its record says', () => {
  const heard = new Map(
    [c, d].map(({ address, id }) => [id, { address, store: '3', isJoiner: true }]),
  );
  const view = { self: 'a', listed: [a, c], voters: [a], learners: [], followers: [] };
  expect(planMembers({ ...view, records, heard }).step.change).toEqual({ add: [c], learners: [d] });
});
