// Bugs in live queries, and in the schemas of keys.
import type { Mutant } from '../mutant.ts';

const GUIDE = 'docs/guide/timers.md';

export const LIVE_QUERIES: readonly Mutant[] = [
  {
    name: 'first-result-is-local',
    bug: 'a watch on a member that is cut off begins with an old result',
    source: GUIDE,
    edits: [
      {
        file: 'src/machines/calls/watches.ts',
        find: 'read(DESCRIBE, wait)',
        replace: "read(DESCRIBE, { ...wait, consistency: 'local' })",
      },
    ],
  },
  {
    name: 'watch-outlives-its-rights',
    bug: 'a poll that began before a token lost its rights is still answered',
    source: GUIDE,
    edits: [
      {
        file: 'src/http/calls/long-polls.ts',
        find: 'build(current, room())',
        replace: 'build(principal, room())',
      },
    ],
  },
  {
    name: 'schema-transforms-twice',
    bug: 'a write stores the output of its schema, which readers transform again',
    source: 'docs/guide/kv.md',
    edits: [
      {
        file: 'src/cluster/keys/value-schema.ts',
        find: 'isDeepStrictEqual(again.output, output)',
        replace: 'again.output !== undefined',
      },
    ],
  },
];
