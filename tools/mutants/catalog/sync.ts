// Bugs in how sites apply each other's versions: lag mistaken for a conflict, writes that vanish or
// come back, merges that never end.
import type { Mutant } from '../mutant.ts';

const STAMP = 'src/versions/stamp.ts';
const REFUSALS = 'src/kv/machine/refusals.ts';

export const SYNC: readonly Mutant[] = [
  {
    name: 'winner-does-not-know-the-loser',
    bug: 'the version that wins a conflict does not supersede the other one, which comes back',
    source: 'Parker et al. 1983: detection of mutual inconsistency',
    edits: [
      {
        file: STAMP,
        find: 'return { ...kept, ctx: joinVectors(kept.ctx, other.ctx) };',
        replace: 'return other === kept ? other : kept;',
      },
    ],
  },
  {
    name: 'later-clock-is-newer',
    bug: 'of two concurrent versions, the one with the later clock wins without a conflict',
    source: 'Jepsen: Cassandra 2013, last write wins',
    edits: [
      {
        file: STAMP,
        find: "? 'identical' : 'concurrent';",
        replace: "? 'identical' : a.hlc < b.hlc ? 'behind' : 'ahead';",
      },
    ],
  },
  {
    name: 'older-base-in-place-of-a-pruned-one',
    bug: 'when the common version is pruned an older one is merged on, and old values come back',
    source: 'Parker et al. 1983: detection of mutual inconsistency',
    edits: [
      {
        file: 'src/versions/base.ts',
        find: "if (missing.length > 0) return { type: 'pruned' };",
        replace: '',
      },
    ],
  },
  {
    name: 'decision-over-what-was-written-since',
    bug: 'a decision is carried out although the key was written while it was made',
    source: 'Berenson et al. 1995: lost update',
    edits: [
      { file: REFUSALS, find: 'if (revision !== seen) return', replace: 'if (seen < 0) return' },
    ],
  },
  {
    name: 'late-version-hides-a-later-one',
    bug: 'a repeated version replaces the later one that waits for a decision',
    source: 'Almeida et al. 2014: dotted version vectors',
    edits: [
      {
        file: 'src/sync/receiver/version-decider.ts',
        find: "if (before === 'behind') return KNOWN;",
        replace: '',
      },
    ],
  },
];
