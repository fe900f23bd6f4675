// Bugs in how `openCluster` supervises the custom machines.
import { fromRows, type Mutant, type Row } from '../mutant.ts';

const OWN = 'src/machines/hosting/core/supervised-machine.ts';
const SUPERVISOR = 'src/machines/hosting/supervision/supervisor.ts';
const SNAPSHOTS = 'src/machines/hosting/supervision/early-snapshots.ts';
const QUOTA = 'src/machines/hosting/state/machine-quota.ts';
const GUIDE = 'docs/guide/troubleshooting.md';

const ROWS: readonly Row[] = [
  [
    'no-snapshot-at-close',
    'a closing member takes no snapshot, so old commands meet new code',
    SNAPSHOTS,
    'let left = 2;',
    'let left = 0;',
  ],
  [
    'no-early-snapshot',
    'a crash replays every command since the log was last long enough for a snapshot',
    SNAPSHOTS,
    'bytes > MAX_EARLY_BYTES ||',
    'bytes >= 0 ||',
  ],
  [
    'other-program-takes-the-folder',
    'a machine with none of the recorded commands is started on their state',
    'src/cluster/member/machine-files.ts',
    'if (isOtherMachine(before, later))',
    'if (false)',
  ],
  [
    'no-check-after-commands',
    'members are compared only after a start',
    SUPERVISOR,
    '    this.#checks.commanded(supervised.name);\n',
    '',
  ],
  [
    'outvoted-member-answers',
    'a member whose state differs from a majority goes on answering',
    'src/cluster/rules/machine-status.ts',
    "hasLost: event.type === 'lost'",
    'hasLost: false',
  ],
  [
    'unfit-leader-stays',
    'a leader whose machine is suspended does not hand over',
    'src/machines/hosting/supervision/leader-transfers.ts',
    'machine.inForce.filter(this.#isUnfit)',
    '[] as SupervisedMachine[]',
  ],
  [
    'withheld-result-is-final',
    'a call fails although the next leader has its result',
    'src/cluster/member/member-session.ts',
    'if (!isWithheld(proposed.result)) return this.#settle(call, proposed);',
    'return this.#settle(call, proposed);',
  ],
  [
    'no-majority-no-repair',
    'members that all differ stay different for ever',
    'src/cluster/rules/comparison.ts',
    "if (best === undefined) return ['undecided'];",
    "if (crowd === undefined || best === undefined) return ['undecided'];",
  ],
  [
    'repair-forgets-later-commands',
    'the commands that were applied during a repair are lost on its target',
    OWN,
    '    this.#missed?.push([step, context]);\n',
    '',
  ],
  [
    'repair-draws-other-numbers',
    'a command that is repeated after a repair gets the next random numbers',
    OWN,
    'logged.rewound()',
    'logged',
  ],
  [
    'fault-stops-the-member',
    'a migration that throws stops the member, with its keys',
    OWN,
    '      this.suspend(cause, context.index);\n      return undefined;',
    '      throw cause;',
  ],
  [
    'unsavable-state-is-saved',
    'a snapshot stores a state without the values that it cannot hold',
    'src/machines/values/slices/state-walk.ts',
    'this.#fault ??= ',
    'void ',
  ],
  [
    'query-during-an-encoding',
    'a query can change a state while its slices are being written',
    OWN,
    'return this.#mutex.run(() => {\n      if (!this.#may.answer)',
    'return ((task) => task())(() => {\n      if (!this.#may.answer)',
  ],
  [
    'burst-passes-the-quota-of-a-machine',
    'the leader logs a burst of commands that together exhaust the memory',
    QUOTA,
    'most: Math.max(1, most)',
    'most: Number.POSITIVE_INFINITY',
  ],
  [
    'machines-grow-in-a-full-heap',
    'memory that no walk can see exhausts the heap',
    QUOTA,
    'share >= NEARLY_FULL',
    'share >= 2',
  ],
  [
    'digest-covers-identity',
    'a restarted member differs for ever, because it holds a copy of a constant',
    'src/machines/values/slices/state-walk.ts',
    'this.digest.known(known);',
    'this.digest.word(known);',
  ],
  [
    'full-machine-stops-the-others',
    'one machine that has reached its quota leaves no room to the others',
    QUOTA,
    'Math.max(left, shared / (2 * all.length))',
    'Math.max(left, 0)',
  ],
  [
    'member-calls-at-most-once',
    'a call on a member has an unknown outcome when the leader fails',
    'src/cluster/member/member-proposer.ts',
    'return session.propose(command, options);',
    'return (this.#writing as MemberNode).propose(command, options);',
  ],
];

export const MACHINES: readonly Mutant[] = fromRows(GUIDE, ROWS);
