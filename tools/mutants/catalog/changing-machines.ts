// Bugs in strict machines, and in what lets a transactional machine change while calls go on.
import { fromRows, type Mutant, type Row } from '../mutant.ts';

const STRICT: readonly Row[] = [
  [
    'dropped-promise-passes',
    'a strict step is confirmed, although its write after an await is lost',
    'src/machines/recorder/lost-writes.ts',
    'if (promises.hasFound) throw new CreatedPromise(CREATED_PROMISE);',
    '',
  ],
  [
    'change-after-set-passes',
    'a change to an object that a LargeMap has copied is lost in silence',
    'src/machines/recorder/given-rows.ts',
    'if (lost !== undefined)',
    'if (false)',
  ],
  [
    'caught-refusal-passes',
    'a strict step catches a refused write, and is confirmed',
    'src/machines/recorder/lost-writes.ts',
    'this.#refusal ??= error;',
    '',
  ],
  [
    'step-keeps-a-context',
    'a command sees the asynchronous context of another caller',
    'src/machines/recorder/pending-state.ts',
    'inEmptyContext(() => this.#record(run, room, check, mode))',
    'this.#record(run, room, check, mode)',
  ],
];

const LARGE: readonly Row[] = [
  [
    'view-shares-an-array',
    'a snapshot has array items that were written after its index',
    'src/machines/values/slices/state-view.ts',
    'rows: value.slice()',
    'rows: value',
  ],
  [
    'prepared-index-runs-ahead',
    'a row that is written during the build is in the index twice',
    'src/machines/values/large-map/prepared-index.ts',
    'if (sequence >= this.#next) return;\n    if (',
    'if (',
  ],
  [
    'caught-seal-is-forgotten',
    'a migrate that catches errors sees a large table as empty',
    'src/machines/releases/outlines/state-outline.ts',
    'this.needed.add(field);',
    '',
  ],
  [
    'kept-table-skips-a-new-rule',
    'rows that are written during a trial escape a new constraint',
    'src/machines/releases/outlines/state-outline.ts',
    '!before.includes(rule)',
    'false',
  ],
];

const ADDITIONS: readonly Row[] = [
  [
    'renamed-table-is-created',
    'a renamed table looks empty',
    'src/machines/releases/additions/state-gaps.ts',
    'isSuspect(valueIn(stored, each))',
    'false',
  ],
  [
    'pending-index-takes-duplicates',
    'new duplicates are confirmed while stored ones block a unique index',
    'src/machines/releases/additions/index-additions.ts',
    'if (this.#gaps.length === 0) return NONE;',
    'return NONE;',
  ],
  [
    'migrate-drops-undeclared-data',
    'a version erases the table of a rolled-back release',
    'src/machines/releases/additions/undeclared-data.ts',
    'isSeal(state[field]) ||',
    '!isSeal(state[field]) &&',
  ],
  [
    'unknown-timer-blocks-others',
    'after a rollback, a timer that the leader lacks stops all later timers',
    'src/machines/machine/transactional-machine.ts',
    'this.#lacked.get(name) !== version',
    'true',
  ],
];

const EDITED_INDEXES: readonly Row[] = [
  [
    'edited-index-stays',
    'an edited index goes on answering by its old fields',
    'src/machines/releases/additions/index-declarations.ts',
    "? 'redefined' : 'edited'",
    "? 'redefined' : 'redefined'",
  ],
  [
    'redefined-index-is-replaced',
    'the leader undoes the redefinition of an index by a command',
    'src/machines/releases/additions/index-declarations.ts',
    "this.has(declared, 'redefined')",
    'false',
  ],
  [
    'rollback-removes-unique',
    'after a rollback, an index accepts duplicates again',
    'src/machines/releases/additions/index-declarations.ts',
    '!(removesUnique && found[2])',
    '(isUnique || !found[2])',
  ],
  [
    'query-reads-the-leaders-index',
    'during a rollout, a query reads the index that another build declares',
    'src/machines/releases/additions/index-additions.ts',
    'gap === undefined || gap.isReadable',
    'gap === undefined || gap.found',
  ],
];

const DEFAULTS: readonly Row[] = [
  [
    'index-answers-before-its-defaults',
    'an index on a new field misses the rows that the rewrite has not reached',
    'src/machines/recorder/store-draft.ts',
    'this.#defaults?.filled(index, this.#store)',
    'undefined',
  ],
  [
    'duplicate-of-a-lacking-row',
    'a unique index accepts the duplicate of a row that still lacks its default',
    'src/machines/releases/additions/table-rewrite.ts',
    'index.hasNewFields(entry, 0, filled)',
    'false',
  ],
  [
    'blocking-row-cannot-be-repaired',
    'the row that blocks a rewrite cannot be changed until that rewrite ends',
    'src/machines/releases/additions/table-rewrite.ts',
    'decodeKey(entry, 0) === this.#refused?.key',
    'false',
  ],
  [
    'rewrite-ignores-constraints',
    'a default is stored in a row whose constraint refuses it',
    'src/machines/releases/additions/table-rewrite.ts',
    'for (const key of keys) check(key);',
    '',
  ],
  [
    'rewrite-ignores-the-quota',
    'defaults are stored although the machine is full',
    'src/machines/releases/additions/table-rewrite.ts',
    ' || this.#fullQuota !== undefined',
    '',
  ],
];

export const CHANGING_MACHINES: readonly Mutant[] = [
  ...fromRows('docs/guide/state-machines.md', STRICT),
  ...fromRows('docs/guide/changing-machines.md', LARGE),
  ...fromRows('docs/guide/changing-machines.md', [...ADDITIONS, ...EDITED_INDEXES]),
  ...fromRows('docs/guide/changing-machines.md', DEFAULTS),
];
