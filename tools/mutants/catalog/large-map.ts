// Bugs in `LargeMap`, and in the snapshots that hold one.
import { fromRows, type Mutant, type Row } from '../mutant.ts';

const GUIDE = 'docs/guide/large-states.md';

const ROWS: readonly Row[] = [
  [
    'borrowed-page-is-overwritten',
    'a snapshot of a LargeMap shows changes from after its entry',
    'src/machines/values/large-map/page.ts',
    'length <= before && this.#buffer.readers === 0',
    'length <= before',
  ],
  [
    'repair-forgets-the-changes-of-a-map',
    'the part after a repair lacks the changes before that repair',
    'src/machines/state/machine-snapshot.ts',
    "purpose === 'changes' || purpose === 'snapshot'",
    "purpose !== 'digest'",
  ],
  [
    'restored-value-is-writable',
    'a restored member changes a value from a LargeMap, where the others throw',
    'src/machines/values/slices/slice-reader.ts',
    'isMarked || this.#options',
    'this.#options',
  ],
  [
    'index-keeps-a-deleted-entry',
    'a range over an index meets an entry that was deleted',
    'src/machines/values/large-map/map-indexes.ts',
    'if (follows(index)) index.remove(page, slot);',
    'follows(index);',
  ],
  [
    'unique-index-takes-a-duplicate',
    'a seat is sold twice, although its index is unique',
    'src/machines/values/large-map/map-indexes.ts',
    'index.check(source, start, own);',
    '',
  ],
  [
    'bound-is-open-to-other-types',
    'a purge whose date arrives as text deletes every entry',
    'src/machines/values/large-map/range-bounds.ts',
    'from(begin().startOfType(sample));',
    '',
  ],
  [
    'old-entry-gets-typed-bounds',
    'an entry from an earlier release replays with the new rule for bounds, to another state',
    'src/machines/values/large-map/range-bounds.ts',
    "indexScope()?.supports('typedBounds') !== false",
    'true',
  ],
  [
    'scan-begins-in-the-past',
    'a scan on a member that lags behind lacks confirmed entries',
    'src/machines/hosting/core/look-at-machine.ts',
    "consistency: 'linearizable'",
    "consistency: 'local'",
  ],
];

export const LARGE_MAP: readonly Mutant[] = fromRows(GUIDE, ROWS);
