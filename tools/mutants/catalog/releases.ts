// Bugs in the releases of defined machines, and in their conversion.
import { fromRows, type Mutant, type Row } from '../mutant.ts';

const ROWS: readonly Row[] = [
  [
    'trial-ignores-declared-shape',
    'a migration that drops a field or an index passes its trial',
    'src/machines/machine/machine-base.ts',
    "this.#migrate(entry, 'trial');\n    check(this.#state);",
    "this.#migrate(entry, 'trial');",
  ],
  [
    'old-migration-fails-in-replay',
    'a migration that an earlier release has logged fails when it is replayed',
    'src/machines/machine/machine-base.ts',
    "indexScope()?.supports('declaredShape') === true",
    'true',
  ],
  [
    'old-update-changes-in-replay',
    'an old entry is replayed with the corrected rule of update',
    'src/machines/values/large-map/large-map.ts',
    "indexScope()?.supports('nestedWrites') === false",
    'false',
  ],
  [
    'old-commands-wait-in-later-releases',
    'from the second release on, old commands wait behind a new one',
    'src/machines/calls/calls.ts',
    'since > this.#blockedAbove &&',
    'since > 1 &&',
  ],
  [
    'deleted-version-breaks-a-chain',
    'the first part of an incremental snapshot needs a deleted definition',
    'src/machines/hosting/core/defined-part.ts',
    'meta.hasMore !== true && this.#isDeleted',
    'this.#isDeleted',
  ],
  [
    'previous-is-ignored',
    'the newest definition runs on the state of an earlier version',
    'src/machines/definition/definition-chain.ts',
    'return isEarlier ? definitionFor(previous, version) : newest;',
    'return newest;',
  ],
  [
    'deleted-version-opens',
    'a folder opens although the definition of its version is deleted',
    'src/cluster/member/machine-files.ts',
    'later !== undefined && isDeletedIn(later, inForce)',
    'false',
  ],
  [
    'old-caller-meets-new-input',
    'a changed command runs with the input of an old caller',
    'src/released/command-reader.ts',
    'since < handler.since && handler.refusesEarlier',
    'false',
  ],
  [
    'migrate-is-not-tried',
    'a migration that throws ends the way back',
    'src/machines/hosting/supervision/version-trials.ts',
    'copy.tryMigration(entry)',
    'undefined',
  ],
  [
    'new-disk-resends-a-repair',
    'a member with a new disk sends its own state for a repair that its predecessor has begun',
    'src/machines/hosting/supervision/repairs.ts',
    'source === self && isCaughtUp() &&',
    'source === self &&',
  ],
  [
    'unfit-leaders-take-turns',
    'two outvoted members hand leadership to each other for ever',
    'src/machines/hosting/supervision/comparisons.ts',
    'if (report.isOutvoted || report.isSuspended) this.#distrust',
    'if (false) this.#distrust',
  ],
  [
    'outage-delays-repairs',
    'an outage during a repair counts as its work, and puts off the next one',
    'src/machines/hosting/supervision/repairs.ts',
    'Math.min(clock.now() - transfer.heardMs, mostMs)',
    'clock.now() - transfer.heardMs',
  ],
  [
    'timers-are-not-held',
    'a timer of a machine that waits for its conversion fires through edited code',
    'src/machines/hosting/core/supervised-machine.ts',
    'if (this.#condition.refusesTicks) return;',
    '',
  ],
  [
    'edited-command-is-replayed',
    'a command that an earlier release has logged runs through an edited function',
    'src/machines/hosting/supervision/conversions.ts',
    'supervised.suspend(earlier.refusalOf(label), index);',
    '',
  ],
  [
    'blocked-machine-cannot-go-back',
    'the version of the keys rises although a machine cannot be converted',
    'src/cluster/member/machine-files.ts',
    'part.holdsKeys = true;',
    'part.holdsKeys = false;',
  ],
  [
    'deleted-field-returns',
    'the leader creates a field again that a command of an earlier release has deleted',
    'src/machines/releases/additions/additions.ts',
    'gapsOf(state, this.deletedFields)',
    'gapsOf(state)',
  ],
];

export const RELEASES: readonly Mutant[] = fromRows('docs/guide/production.md', ROWS);
