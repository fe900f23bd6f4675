// Bugs in how a list of members bootstraps, grows and repairs a cluster.
import type { Mutant } from '../mutant.ts';

const BOOTSTRAP = 'src/cluster/rules/bootstrap.ts';
const GROWTH = 'src/cluster/rules/growth.ts';

export const LISTED: readonly Mutant[] = [
  {
    name: 'majority-of-the-list-bootstraps',
    bug: 'empty members bootstrap a cluster although some listed members are silent',
    source: 'atomix/copycat#51, hashicorp/raft#122',
    edits: [
      {
        file: BOOTSTRAP,
        find: 'silent.length + disagreeing.length === 0',
        replace: '2 * (silent.length + disagreeing.length) < listed.length',
      },
    ],
  },
  {
    name: 'longer-list-bootstraps-a-second-cluster',
    bug: 'the new members of a longer list ask nobody, and bootstrap a cluster of their own',
    source: 'hashicorp/consul#1311',
    edits: [
      {
        file: 'src/cluster/membership/start-member.ts',
        find: 'stored.meta !== undefined || listed.length === 1',
        replace: 'true',
      },
      {
        file: 'src/node/startup/bootstrap-gate.ts',
        find: 'const UNANIMOUS_VOTERS = 3;',
        replace: 'const UNANIMOUS_VOTERS = 99;',
      },
    ],
  },
  {
    name: 'duplicate-evicts-at-once',
    bug: 'an empty process under the id of a healthy voter takes its place',
    source: 'seed 2 of listed members',
    edits: [{ file: GROWTH, find: 'lost.silentMs < replaceAfterMs', replace: 'false' }],
  },
  {
    name: 'replaced-store-returns',
    bug: 'two processes under one id replace each other in turn',
    source: 'seed 15 of listed members',
    edits: [
      {
        file: GROWTH,
        find: '!isJoiner || isEarlierStore(view.records, id, store)',
        replace: 'false',
      },
      {
        file: GROWTH,
        find: '!isJoinerStore(store) || isEarlierStore(records, id, store)',
        replace: 'false',
      },
    ],
  },
  {
    name: 'replacement-ends-after-the-removal',
    bug: 'an id whose lost store was removed counts as removed on purpose, and stays out',
    source: 'seed 2 of listed members',
    edits: [{ file: GROWTH, find: 'members.some((member) => member.id === id) &&', replace: '' }],
  },
  {
    name: 'confirmed-write-misses-a-new-store',
    bug: 'a member that was sent a snapshot keeps its empty state, and lacks earlier writes',
    source: 'Raft §7',
    edits: [
      {
        file: 'src/node/machine/host-machine.ts',
        find: 'machine.restore(chunks, meta)',
        replace: 'undefined',
      },
    ],
  },
];
