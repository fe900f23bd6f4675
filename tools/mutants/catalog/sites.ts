// Bugs in the replication between sites: writes that vanish without a conflict, deleted keys that
// come back, sites that never go idle.
import type { Mutant } from '../mutant.ts';

const TAKER = 'src/sync/engine/site/batch-applier.ts';
const COLLECT = 'src/sync/stream/collect.ts';
const BOOKS = 'src/sync/stream/sync-metadata.ts';

export const SITES: readonly Mutant[] = [
  {
    name: 'empty-batches-are-written',
    bug: 'a site stores its place after each question, which is news to its peers, for ever',
    source: 'pouchdb#6597',
    edits: [
      { file: TAKER, find: 'if (writes.length === 0 &&', replace: 'if (writes.length < 0 &&' },
    ],
  },
  {
    name: 'absent-is-deleted',
    bug: 'a key that the other site has never heard of is deleted after a new copy',
    source: 'consul-replicate#82',
    edits: [
      {
        file: 'src/sync/stream/absent.ts',
        find: ' || !knows(page.known, local)',
        replace: '',
      },
    ],
  },
  {
    name: 'decided-again-for-ever',
    bug: 'sites that have settled a conflict in two ways go on to settle it',
    source: 'pouchdb#6597',
    edits: [
      {
        file: 'src/conflicts/side-of-known.ts',
        find: 'if (isSourceKnown && isTargetKnown) return newerSide({ source, target });',
        replace: 'if (isSourceKnown && isTargetKnown) return undefined;',
      },
    ],
  },
  {
    name: 'deletions-go-with-the-change-log',
    bug: 'a deletion is forgotten before a slow peer has heard of it, and the key comes back',
    source: 'Parker et al. 1983: detection of mutual inconsistency',
    edits: [
      {
        file: 'src/kv/state/kv-state.ts',
        find: 'this.epochs.cluster !== undefined && !this.tombstones.isForgotten(latest)',
        replace: "this.epochs.cluster === '' && !this.tombstones.isForgotten(latest)",
      },
    ],
  },
  {
    name: 'restored-site-is-not-recognised',
    bug: 'a site that was put back to a backup writes under numbers that its peers know',
    source: 'cht-core#8093',
    edits: [
      {
        file: 'src/sync/stream/recognise.ts',
        find: 'if (held === undefined || isHere(log, held.cursor)) return RECOGNISED;',
        replace: 'if (held === undefined || log.revision >= 0) return RECOGNISED;',
      },
    ],
  },
  {
    name: 'unconfirmed-writes-keep-their-names',
    bug: 'a site that was recovered from one member has writes under numbers that peers know',
    source: 'cht-core#8093',
    edits: [
      {
        file: 'src/sync/engine/site/prepare-site.ts',
        find: "books.confirmed(), 'recovered'",
        replace: "log.revision, 'recovered'",
      },
    ],
  },
  {
    name: 'settled-versions-are-not-sent',
    bug: 'a site that knows both sides of a conflict never hears how it was settled',
    source: 'Parker et al. 1983: detection of mutual inconsistency',
    edits: [{ file: COLLECT, find: 'settled === true || ', replace: '' }],
  },
  {
    name: 'waiting-versions-count-as-known',
    bug: 'a version that waits for its time is not sent again, and a deletion takes it along',
    source: 'earthstar#39',
    edits: [
      {
        file: BOOKS,
        find: 'exclude(sum, this.letters.lowest(at), site);',
        replace: '',
      },
    ],
  },
  {
    name: 'vector-of-now-with-the-place-of-then',
    bug: 'the peer believes that it has writes which are behind the end of the batch',
    source: 'rxdb#3393',
    edits: [
      {
        file: BOOKS,
        find: 'revision < this.log.revision) return this.#knowledgeAt(revision);',
        replace: 'revision < 0) return this.#knowledgeAt(revision);',
      },
    ],
  },
  {
    name: 'late-batch-is-taken',
    bug: 'a batch that was overtaken by another one moves the place back, or past what is missing',
    source: 'etcd#13271',
    edits: [
      {
        file: TAKER,
        find: 'if (!isSameCheckpoint(batch.after, this.#site.placeIn(peer).place)) return false;',
        replace: '',
      },
      {
        file: TAKER,
        find: 'if (run !== site.run || !isSameCheckpoint(batch.after, place)) return false;',
        replace: 'if (run !== site.run) return false;',
      },
    ],
  },
  {
    name: 'own-writes-left-out-by-name',
    bug: 'a site that was restored never gets back the writes that it has lost',
    source: 'pouchdb#585',
    edits: [
      {
        file: COLLECT,
        find: '!covers(known, stamp.dot)',
        replace: '!Object.keys(known).some((site) => site[0] === stamp.dot.site[0])',
      },
    ],
  },
  {
    name: 'slow-member-seems-restored',
    bug: 'a member that lags behind its own cluster begins a new epoch for all of it',
    source: 'consul-replicate#82',
    edits: [
      {
        file: 'src/sync/engine/site/own-site.ts',
        find: '// This member may only lag behind its own cluster.\n    await this.refresh();',
        replace: '',
      },
    ],
  },
  {
    name: 'changes-lost-between-pages',
    bug: 'the first copy begins at the end of the log, and misses what is written meanwhile',
    source: 'etcd#13511',
    edits: [
      {
        file: COLLECT,
        find: 'const cursor = cursorAt(log, tail.revision);',
        replace:
          'const cursor = cursorAt(log, held?.scan === undefined ? tail.revision : revision);',
      },
    ],
  },
  {
    name: 'new-history-taken-for-the-lost-one',
    bug: 'a restored site begins its epoch behind a new write, since a peer has seen that one',
    source: 'cht-core#8093',
    edits: [
      {
        file: 'src/sync/stream/recognise.ts',
        find: 'const before = lost < 0 ? [] : places',
        replace: 'const before = lost < 0 ? places : places',
      },
    ],
  },
];
