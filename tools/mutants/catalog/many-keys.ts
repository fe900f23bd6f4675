// Bugs in batches of writes, and in deletions and rollbacks of many keys.
import type { Mutant } from '../mutant.ts';

const BATCHER = 'src/kv/client/write-batcher.ts';
const REWRITE = 'src/kv/client/prefix-rewrite.ts';

export const MANY_KEYS: readonly Mutant[] = [
  {
    name: 'unsure-batch-is-sent-again',
    bug: 'the writes of a batch whose outcome is unknown are sent again, and applied twice',
    source: 'docs/reference/http.md',
    edits: [{ file: BATCHER, find: "error.outcome === 'not-applied' && ", replace: '' }],
  },
  {
    name: 'command-overtakes-a-batch',
    bug: 'a command that cannot join a batch is logged before the writes that were called earlier',
    source: 'docs/guide/web-service.md',
    edits: [
      { file: BATCHER, find: 'this.flush();\n    if (isCandidate', replace: 'if (isCandidate' },
    ],
  },
  {
    name: 'rollback-compacts-its-target',
    bug: 'a long rollback begins although its own writes will remove the revision that it reads',
    source: 'docs/guide/kv.md',
    edits: [
      {
        file: REWRITE,
        find: 'if (shortages.length === 0) return;',
        replace: 'if (shortages) return;',
      },
    ],
  },
  {
    name: 'rollback-ignores-a-later-deletion',
    bug: 'a rollback with ifRevision undoes a deletion that its caller has not seen',
    source: 'docs/guide/kv.md',
    edits: [{ file: REWRITE, find: 'revision > ifRevision', replace: 'revision < 0' }],
  },
];
