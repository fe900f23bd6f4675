// Bugs in how a list of members founds, grows and repairs a cluster.
import type { Mutant } from '../mutant.ts';

const FOUNDING = 'src/cluster/rules/founding.ts';
const GROWTH = 'src/cluster/rules/growth.ts';
const MEMBERS = 'Raft thesis §4.4';
const LOST_STORE = 'Raft thesis §3.8';

export const LISTED: readonly Mutant[] = [
  {
    name: 'majority-of-the-list-founds',
    bug: 'empty members found a cluster although some listed members are silent',
    source: MEMBERS,
    edits: [
      {
        file: FOUNDING,
        find: 'silent.length + disagreeing.length === 0',
        replace: '2 * (silent.length + disagreeing.length) < listed.length',
      },
    ],
  },
  {
    name: 'empty-store-founds-at-once',
    bug: 'a member with an empty store asks nobody, and founds a cluster with its list',
    source: MEMBERS,
    edits: [
      {
        file: 'src/cluster/membership/start-member.ts',
        find: 'stored.meta !== undefined || listed.length === 1',
        replace: 'true',
      },
    ],
  },
  {
    name: 'duplicate-evicts-at-once',
    bug: 'an empty process under the id of a healthy voter takes its place',
    source: LOST_STORE,
    edits: [{ file: GROWTH, find: 'lost.silentMs >= replaceAfterMs &&', replace: '' }],
  },
  {
    name: 'replaced-store-returns',
    bug: 'two processes under one id replace each other in turn',
    source: LOST_STORE,
    edits: [
      {
        file: GROWTH,
        find: '!isJoiner || record?.stores.slice(0, -1).includes(store) === true',
        replace: 'false',
      },
    ],
  },
  {
    name: 'replacement-ends-after-the-removal',
    bug: 'an id whose lost store was removed counts as removed on purpose, and stays out',
    source: LOST_STORE,
    edits: [{ file: GROWTH, find: 'members.some((member) => member.id === id) &&', replace: '' }],
  },
  {
    name: 'empty-store-votes-as-the-lost-one',
    bug: 'a member that lost its disk starts as a first member, and passes for the old one',
    source: LOST_STORE,
    edits: [
      {
        file: FOUNDING,
        find: "return { type: 'join', through };",
        replace: "return { type: 'found' };",
      },
      {
        file: 'src/raft/recognition.ts',
        find: 'if (bearer !== undefined) return bearer !== incarnation;',
        replace: 'if (bearer !== undefined) return false;',
      },
      {
        file: 'src/raft/recognition.ts',
        find: 'isListed && bearer === incarnation',
        replace: 'isListed',
      },
    ],
  },
];
