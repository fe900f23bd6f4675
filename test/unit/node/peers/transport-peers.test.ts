import { expect, test } from 'vitest';
import type { Member, Peer } from '../../../../src/contracts/index.ts';
import { Roster } from '../../../../src/node/peers/roster.ts';
import { Peers } from '../../../../src/node/peers/transport-peers.ts';
import { TestMember } from '../../../support/raft/member.ts';

const at = (place: number) => ['a', 'b', 'c'].map((id) => ({ id, address: `${id}:${place}` }));

/** Whom member a looks for, where the log has all members at place 1. */
function peersOf(bootstrap: readonly Member[] | undefined): readonly Peer[] {
  let named: readonly Peer[] = [];
  const none = () => undefined;
  new Peers({
    id: 'a',
    state: new TestMember().state,
    roster: new Roster([{ index: 1, members: at(1) }]),
    bootstrap,
    logger: { debug: none, info: none, warn: none, error: none },
    transport: {
      setPeers: (peers) => {
        named = peers;
      },
    },
  }).begin();
  return named;
}

test('members are looked for where the log has them', () => {
  expect(peersOf(undefined)).toEqual(at(1).slice(1));
  expect(peersOf(at(1))).toEqual(at(1).slice(1));
});

test('a member that the host has elsewhere is looked for there as well', () => {
  const [a, , c] = at(1) as [Member, Member, Member];
  expect(peersOf([a, { id: 'b', address: 'b:2' }, c])).toEqual([
    { id: 'b', address: 'b:1', alternatives: ['b:2'] },
    c,
  ]);
});

test('after this member has moved, the others are looked for first where the host has them', () => {
  expect(peersOf(at(2))).toEqual([
    { id: 'b', address: 'b:2', alternatives: ['b:1'] },
    { id: 'c', address: 'c:2', alternatives: ['c:1'] },
  ]);
});
