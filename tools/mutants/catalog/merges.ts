// Bugs in the merges between sites: fields that vanish or return, losers that cannot be read, and
// trouble that nobody is told of.
import { fromRows, type Mutant } from '../mutant.ts';

const MERGE = 'src/conflicts/marks/merge-by-marks.ts';
const LABEL = 'src/conflicts/marks/marks-label.ts';
const DERIVE = 'src/conflicts/marks/derive-marks.ts';
const DECIDER = 'src/sync/receiver/version-decider.ts';
const STORE = 'src/sync/receiver/conflict-store.ts';
const EVICTOR = 'src/sync/receiver/conflict-evictor.ts';
const LOG = 'src/sync/receiver/conflict-log.ts';
const HELD = 'src/sync/engine/client/held-writes.ts';
const COPIES = 'src/sync/receiver/copy-keys.ts';

export const MERGES: readonly Mutant[] = fromRows('docs/guide/conflicts.md', [
  [
    'objects-travel-unmarked',
    'a site sends objects without their field marks',
    'src/sync/engine/server/sync-server.ts',
    'return site.marker.mark(batch);',
    'return batch;',
  ],
  [
    'removed-field-returns',
    'a field that the other side has seen and removed is kept',
    MERGE,
    'if (news === NEWS.known || part === undefined) return undefined;',
    'if (news === NEWS.known || part === undefined) return part;',
  ],
  [
    'added-field-is-dropped',
    'without an ancestor, a field on one side only counts as removed',
    MERGE,
    'if (ancestor === undefined || base === undefined) return part;',
    'if (ancestor === undefined || base === undefined) return ancestor && part;',
  ],
  [
    'earlier-field-wins',
    'of two concurrent writes to a field, the earlier one wins',
    MERGE,
    '? !isLater : isLater;',
    '? !isLater : !isLater;',
  ],
  [
    'removed-winner-returns',
    'if each side has dropped the write of the other, one of them stays',
    MERGE,
    'if (x && y && this.#areBothGone(x, y)) {',
    'if (x && y && this.#areBothGone(x, y) && false) {',
  ],
  [
    'later-version-wins-a-field',
    'sites with an exact ancestor order the writes of a field differently',
    MERGE,
    '    return winnerOver(first.part as MarkedPart,',
    '    if (ancestor?.isExact && compareAges(first.side.stamp, second.side.stamp) < 0) ' +
      'return second.part;\n    return winnerOver(first.part as MarkedPart,',
  ],
  [
    'old-removal-beats-a-change',
    'a removal takes the time of a later write to another field',
    MERGE,
    ' && ancestor.nextWrites.includes(stamp)',
    '',
  ],
  [
    'later-removal-loses',
    'a removal right after an exact ancestor loses to an earlier change',
    MERGE,
    'return isLater && ancestor.isExact',
    'return false && ancestor.isExact',
  ],
  [
    'guessed-winner-stays-exact',
    'a field vanishes after two sites have picked different winners',
    MERGE,
    'return { ...winner, mark: { ...mark, isVague: true } };',
    'return winner;',
  ],
  [
    'first-versions-lose-marks',
    'one of two equal first versions seems to have won as a whole',
    DECIDER,
    'isMarked(source) || isFirst(source);',
    'isMarked(source);',
  ],
  [
    'revision-is-doubted',
    "a person's revision through conflicts.resolve counts as a merge without marks",
    DERIVE,
    'other !== undefined && !isLastIn(next, dot);',
    'other !== undefined;',
  ],
  [
    'guess-is-not-recorded',
    'a field is kept on a vague mark in silence',
    MERGE,
    'if (!isSure || mayBeReissued(has, lacks))',
    'if (mayBeReissued(has, lacks))',
  ],
  [
    'reissued-write-is-no-guess',
    'a restored site brings a removed field back in silence',
    MERGE,
    'if (!isSure || mayBeReissued(has, lacks))',
    'if (!isSure)',
  ],
  [
    'pruned-history-is-exact',
    'the oldest stored version counts as the write of all its fields',
    DERIVE,
    'previous === undefined && parents.length > 0',
    'false',
  ],
  [
    'rounded-mark-is-exact',
    'marks that do not fit their label are rounded, and stay exact',
    LABEL,
    '{ ...mark, isVague: true }',
    'mark',
  ],
  [
    'renamed-mark-is-vague',
    'a new epoch makes the marks in a stored merge useless',
    LABEL,
    'const isRenamed = !sites.includes(own.site);',
    'const isRenamed = false;',
  ],
  [
    'copied-marks-are-believed',
    'marks that a writer copied from another version are used',
    LABEL,
    'if (reader.next() !== ownerOf(version)) return undefined;',
    'reader.next();',
  ],
  [
    'marks-exceed-the-labels',
    'marks are added to a version that has 64 labels already',
    LABEL,
    'MAX_LABELS - names.length + taken.length',
    'MAX_LABELS',
  ],
  [
    'whole-win-is-a-removal',
    'fields that lost as a whole at an old site count as removed',
    LABEL,
    'if (settled !== true) return',
    'if (settled !== undefined || true) return',
  ],
  [
    'dropped-field-is-silent',
    'a newer version that lost fields at an old site is just taken',
    DECIDER,
    'if (guesses.length === 0) return taken;',
    'if (guesses.length >= 0) return taken;',
  ],
  [
    'equal-objects-lose-marks',
    'of two equal objects, the marks of only one are kept',
    DECIDER,
    'hasMarks ? await',
    'hasMarks && false ? await',
  ],
  [
    'next-conflict-erases-loser',
    'a record with a loser is replaced by the next conflict',
    STORE,
    'if (known?.hasLoser !== true) return',
    'if (known?.hasLoser !== true || known) return',
  ],
  [
    'loser-is-evicted-first',
    'a loser is evicted although a record without one could go',
    EVICTOR,
    'isEnough ? lossless : [...lossless, ...losers]',
    '[...losers, ...lossless]',
  ],
  [
    'eviction-is-not-counted',
    'a loser is evicted without a count or a warning',
    EVICTOR,
    'if (sites.length > 0) {',
    'if (sites.length < 0) {',
  ],
  [
    'losers-have-no-byte-bound',
    'superseded records grow beyond maxConflictBytes',
    EVICTOR,
    'if (this.#slackBytes >= 0) return;',
    'if (this.#slackBytes < 1) return;',
  ],
  [
    'second-copy-is-skipped',
    'keepBoth skips a copy because its key is taken',
    COPIES,
    'there !== undefined && Buffer.compare(there, content) === 0',
    'there !== undefined',
  ],
  [
    'open-conflict-is-silent',
    'a resolver that fails is logged like one that defers',
    LOG,
    "outcome === 'deferred' && isFailed !== true",
    "outcome === 'deferred'",
  ],
  [
    'conflicts-flood-the-log',
    'every one of thousands of open conflicts gets a warning',
    LOG,
    'const LINES_PER_MINUTE = 10;',
    'const LINES_PER_MINUTE = Infinity;',
  ],
  [
    'accept-source-matches-itself',
    'two sites with acceptSource count as having matching resolvers',
    'src/conflicts/signature.ts',
    'OPPOSITES[side] ?? side',
    'side',
  ],
  [
    'equal-changes-are-silent',
    'two equal changes count once, whatever the resolver would do',
    DECIDER,
    'if (reason === undefined) return kept;',
    'if (reason !== null) return kept;',
  ],
  [
    'equal-merges-are-summed',
    'with equalContents, two merges of the same writes conflict',
    'src/conflicts/conflict-detector.ts',
    "sideOfKnown(remote, local) === undefined ? 'concurrentModification' : undefined",
    "'concurrentModification'",
  ],
  [
    'every-base-is-exact',
    'a merge of two crossed ancestors is called exact',
    'src/sync/receiver/base-finder.ts',
    'isBaseExact: isExact',
    'isBaseExact: true',
  ],
  [
    'mirror-hides-its-writes',
    'a mirror is current although it has written something',
    'src/sync/engine/client/peer-link.ts',
    ' && held.areKnownTo(header)',
    '',
  ],
  [
    'mirror-owes-its-merges',
    'a mirror of two sites waits to send the merges that it has made',
    HELD,
    '.filter(([site]) => siteNameOf(site) !== name)',
    '',
  ],
  [
    'mirror-forgets-its-write',
    'after a restart, a merge hides a write that a mirror has never sent',
    HELD,
    'unread.length === 0 ? {} : this.#lastOwnWrite(version, name)',
    '{}',
  ],
  [
    'replaced-decision-is-unsent',
    'a site waits to send a decision that no batch would carry',
    'src/sync/stream/collect.ts',
    'isUnclear ? collectBatch(metadata, header, LONG_BATCH) : first',
    'first',
  ],
]);
