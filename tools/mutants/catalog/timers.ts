// Bugs in the timers and the checked inputs of defined machines.
import { fromRows, type Mutant, type Row } from '../mutant.ts';

const TIMERS = 'src/machines/effects/timers.ts';

const ROWS: readonly Row[] = [
  [
    'timers-fire-in-any-order',
    'timers with the same due time do not fire in the order of their creation',
    'src/machines/values/due-heap.ts',
    ' || (one.dueMs === other.dueMs && one.id < other.id)',
    '',
  ],
  [
    'timer-ids-are-reused',
    'after a restore, a new timer gets the id of one that has fired',
    TIMERS,
    'this.#lastId = list[0];',
    'this.#lastId = list.at(-FIELDS) ?? 0;',
  ],
  [
    'all-due-timers-at-once',
    'one tick fires every due timer, and blocks the event loop',
    'src/released/command-reader.ts',
    'fireTimers(machine, entry, TIMERS_PER_TICK);',
    'fireTimers(machine, entry, 1e9);',
  ],
  [
    'repair-misses-a-tick',
    'a member that is being repaired leaves out a tick at which its own timers were not due',
    'src/machines/hosting/core/supervised-machine.ts',
    'isIdle && this.#missed === undefined',
    'isIdle',
  ],
  [
    'command-overtakes-a-schema',
    'a command is sent before an earlier one whose asynchronous schema still runs',
    'src/machines/definition/input-checks.ts',
    '!isThenable(call) && !this.#order.isBusy',
    '!isThenable(call)',
  ],
];

export const TIMERS_AND_INPUTS: readonly Mutant[] = fromRows('docs/guide/timers.md', ROWS);
