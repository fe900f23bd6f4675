// Bugs in the versions, snapshots and results of defined machines.
import { fromRows, type Mutant } from '../mutant.ts';

const LOADER = 'src/machines/state/snapshot-loader.ts';
const MACHINE = 'src/machines/machine/machine-base.ts';

export const DEFINED: readonly Mutant[] = fromRows('docs/guide/state-machines.md', [
  [
    'command-runs-before-its-version',
    'a new command runs although its version is not in force, so members differ',
    'src/released/command-reader.ts',
    'if (since > stateVersion) return notActive(since, stateVersion);',
    'Object.assign(machine.definition.commands.get(name) ?? {}, { since: 1 });',
  ],
  [
    'unknown-command-is-skipped',
    'a member skips a command that its code lacks, while the others run it',
    'src/released/command-reader.ts',
    'return lacks(machine, name, since);',
    'return MALFORMED;',
  ],
  [
    'restore-forgets-the-version',
    'a state from a snapshot is migrated a second time',
    MACHINE,
    'this.#setVersion(contents.version);',
    '',
  ],
  [
    'restore-forgets-the-timers',
    'the timers that were pending in a snapshot never fire',
    MACHINE,
    'this.effects.timers = contents.timers;',
    '',
  ],
  [
    'migration-skips-a-version',
    'a state that is two versions behind gets only the first migration',
    MACHINE,
    'this.#setVersion(from + 1);',
    'from = entry.machineVersion - 1;\nthis.#setVersion(from + 1);',
  ],
  [
    'async-command-is-accepted',
    'a command that returns a promise is not refused',
    MACHINE,
    'if (isPromised(result)) {',
    'if (isPromised(result)) result = undefined;\n    if (false) {',
  ],
  [
    'newer-snapshot-is-loaded',
    'old code loads a state that a newer version has migrated',
    LOADER,
    'if (version <= supported) return format;',
    'if (version <= supported + 100) return format;',
  ],
  [
    'short-snapshot-is-loaded',
    'a snapshot that ends too soon is taken for the whole state',
    LOADER,
    'if (!isWhole && !(this.#slices.isWhole && this.#frames.isBetweenFrames))',
    'if (false)',
  ],
  [
    'result-shares-the-state',
    'a nested object in a result is the one in the state, so a caller changes one member',
    'src/machines/envelopes/plain-copy.ts',
    'copy[key] = item;',
    'copy[key] = property.value;',
  ],
]);
