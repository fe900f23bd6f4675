// Bugs in the five rules by which sites tell two histories of a restored site apart, and in the
// places where a split must rename dots.
import type { Mutant } from '../mutant.ts';

const MACHINE = 'src/kv/machine/lineage.ts';
const SPLITS = 'src/versions/lineage/splits.ts';
const source = 'coxswain 0.6.0';

export const LINEAGE: readonly Mutant[] = [
  {
    name: 'term-begins-no-run',
    bug: 'rule 1: a restored site writes in the run of its lost history until its engine starts',
    source,
    edits: [{ file: MACHINE, find: 'state.term === context.term && ', replace: '' }],
  },
  {
    name: 'heads-stay-behind',
    bug: 'rule 2: a site has dots beyond its head, and takes a branch for their continuation',
    source,
    edits: [
      {
        file: 'src/versions/lineage/lines.ts',
        find: '{ head, runs: (lines[site] as SiteLine).runs }',
        replace: 'lines[site] as SiteLine',
      },
    ],
  },
  {
    name: 'lines-agree-by-their-last-run',
    bug: 'rule 3: sites compare revisions although one has left the run that the other continues',
    source,
    edits: [
      {
        file: 'src/versions/lineage/lines.ts',
        find: ' && head <= (line.runs[at + 1]?.[0] ?? head)',
        replace: '',
      },
    ],
  },
  {
    name: 'context-loses-its-branch-point',
    bug: 'rule 4: a renamed write no longer knows the writes from before the image',
    source,
    edits: [{ file: SPLITS, find: '...(since > 0 && { [from]: since }), ', replace: '' }],
  },
  {
    name: 'batch-is-applied-off-the-lines',
    bug: 'rule 5: a batch from one history is stored after the site has taken the other',
    source,
    edits: [{ file: SPLITS, find: ' && areOnLines(heads, lineage.lines)', replace: '' }],
  },
  {
    name: 'batch-omits-third-sites',
    bug: 'a batch has no heads for writers that no version vector mentions',
    source,
    edits: [
      {
        file: 'src/sync/protocol/lineage/sent-lines.ts',
        find: 'others.length > 0',
        replace: 'others.length < 0',
      },
    ],
  },
  {
    name: 'other-history-takes-over-a-record',
    bug: "a lost write replaces the open conflict that holds the restored site's write",
    source,
    edits: [
      {
        file: 'src/sync/conflict-records/stored-conflict.ts',
        find: 'taken.has(id)',
        replace: 'taken.size < 0',
      },
    ],
  },
  {
    name: 'beginnings-of-runs-are-not-compared',
    bug: 'a resumed process takes its own writes for those before a restart of its lost history',
    source,
    edits: [
      {
        file: 'src/sync/protocol/fallback/branch-points.ts',
        find: ', ...beginnings]',
        replace: ']',
      },
    ],
  },
];
