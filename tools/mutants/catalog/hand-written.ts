// Bugs in how `openCluster` runs machines that are written by hand.
import { fromRows, type Mutant, type Row } from '../mutant.ts';

const GUIDE = 'docs/guide/interfaces.md';

const ROWS: readonly Row[] = [
  [
    'worker-reaches-a-machine-without-a-schema',
    'any command from a worker reaches apply, and can stop every member',
    'src/http/gateway.ts',
    'if (served !== undefined) requireSchema(machine, served);',
    '',
  ],
  [
    'schema-refuses-a-repeat',
    'a command that was applied is reported as refused when its client repeats it',
    'src/http/checked-commands.ts',
    'if (earlier === undefined) throw error;',
    'throw error;',
  ],
  [
    'quick-check-overtakes',
    'a command whose schema answers sooner is logged before an earlier one',
    'src/host/send-order.ts',
    'await prepare(earlier)',
    'await prepare(Promise.resolve())',
  ],
];

export const HAND_WRITTEN: readonly Mutant[] = fromRows(GUIDE, ROWS);
