// Bugs in the patches and exports of defined machines.
import { fromRows, type Mutant, type Row } from '../mutant.ts';

const APPLY = 'src/machines/inspection/apply-patch.ts';

const ROWS: readonly Row[] = [
  [
    'patch-ignores-the-old-value',
    'a patch overwrites what was confirmed after the operator had looked',
    APPLY,
    '!areEqual(readTypedJson(old, path), last.value)',
    '!areEqual(old, old)',
  ],
  [
    'patch-changes-only-a-copy',
    'a patch within a value of a LargeMap is confirmed and listed, but not stored',
    APPLY,
    " && type !== 'LargeMap') return step.container;",
    ') return step.container;',
  ],
  [
    'undo-ignores-a-migration',
    'an undo brings back a value that has the shape of an earlier version',
    APPLY,
    'patch.version === request.version',
    'patch.version <= request.version',
  ],
  [
    'restore-forgets-the-patches',
    'a restored member lists no patch, and refuses the undo that others apply',
    'src/machines/machine/machine-base.ts',
    'this.effects.patches = contents.patches;',
    '',
  ],
  [
    'patch-during-a-release',
    'a patch for the earlier shape is taken while a migration waits',
    'src/machines/hosting/supervision/patch-refusal.ts',
    'ahead.length > 0',
    'ahead.length < 0',
  ],
  [
    'writer-logs-a-patch',
    'a token that may only write sends a patch as an ordinary call, under any name',
    'src/http/gateway.ts',
    "if (kindOfCall(defined.call) === 'patch')",
    "if (kindOfCall(defined.call) === 'patch' && !principal)",
  ],
];

export const PATCHES: readonly Mutant[] = fromRows('docs/guide/monitoring.md', ROWS);
