// Bugs in the recorder of transactional machines, and in the undo of a `LargeMap`.
import { fromRows, type Mutant, type Row } from '../mutant.ts';

const ROWS: readonly Row[] = [
  [
    'turn-writes-to-a-map',
    'an uncommitted deletion changes the contents and the order of a Map on the leader',
    'src/machines/recorder/pending-state.ts',
    'else overlay = new KeyedOverlay(table as Keyed);',
    'else overlay = table as KeyedOverlay;',
  ],
  [
    'undone-deletion-stays-marked',
    "an entry whose deletion was undone is in the leader's next incremental snapshot",
    'src/machines/values/large-map/entry-store.ts',
    'this.#reinsert(sequence, old, wasChanged);',
    'this.#reinsert(sequence, old, true);',
  ],
  [
    'undo-forgets-the-snapshot-base',
    "after an undo, the leader's next incremental snapshot holds the whole LargeMap",
    'src/machines/values/large-map/entry-store.ts',
    'this.base = base;\n      this.#nextSequence = nextSequence;',
    'this.#nextSequence = nextSequence;',
  ],
  [
    'undo-leaves-an-index-empty',
    'a command that clears a LargeMap and throws leaves its indexes empty',
    'src/machines/values/large-map/map-indexes.ts',
    'if (tree !== undefined) index.tree = tree;',
    '',
  ],
  [
    'write-begins-without-stack',
    'a stack overflow interrupts a write to a LargeMap, which cannot then be undone',
    'src/machines/recorder/store-journal.ts',
    'requireStackRoom();',
    '',
  ],
];

export const RECORDER: readonly Mutant[] = fromRows('docs/guide/state-machines.md', ROWS);
