// Bugs in the replication between sites: writes that vanish without a conflict, deleted keys that
// come back, sites that never go idle.
import type { Mutant } from '../mutant.ts';

const APPLIER = 'src/sync/batches/batch-applier.ts';
const COLLECT = 'src/sync/protocol/batches/collect.ts';
const TAIL = 'src/sync/protocol/batches/log-tail.ts';
const METADATA = 'src/sync/protocol/metadata/sync-metadata.ts';

export const SITES: readonly Mutant[] = [
  {
    name: 'start-is-not-recorded',
    bug: 'a restore goes unnoticed once the history has been pruned',
    source: 'coxswain 0.5.0',
    edits: [
      {
        file: 'src/sync/site/prepare-site.ts',
        find: 'beginRun(site.log.site !== epoch)',
        replace: 'beginRun(true)',
      },
    ],
  },
  {
    name: 'only-peer-reveals-no-fork',
    bug: 'no scan follows a restore if the only peer has read both histories',
    source: 'coxswain 0.5.0',
    edits: [
      {
        file: 'src/sync/protocol/fallback/first-contact.ts',
        find: '!isLost(log, cursor)) return true;',
        replace: '!isLost(log, cursor)) return false;',
      },
    ],
  },
  {
    name: 'empty-batches-are-written',
    bug: 'a site stores its checkpoint after each pull, which triggers another pull, forever',
    source: 'pouchdb#6597',
    edits: [
      { file: APPLIER, find: 'isDue = writes.length > 0', replace: 'isDue = writes.length >= 0' },
    ],
  },
  {
    name: 'absent-is-deleted',
    bug: 'a key that the other site has never received is deleted after a new scan',
    source: 'consul-replicate#82',
    edits: [
      {
        file: 'src/sync/protocol/scans/infer-deletions.ts',
        find: 'knowsWithRanges(versionVector, ranges, local)',
        replace: 'true',
      },
    ],
  },
  {
    name: 'decided-again-for-ever',
    bug: 'sites that have resolved a conflict in two ways keep resolving it',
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
    bug: 'a tombstone is purged before a slow peer has applied it, and the key is resurrected',
    source: 'Parker et al. 1983: detection of mutual inconsistency',
    edits: [
      {
        file: 'src/kv/state/retention.ts',
        find: 'epochs.cluster !== undefined &&',
        replace: "epochs.cluster === '' &&",
      },
    ],
  },
  {
    name: 'restored-site-is-not-recognised',
    bug: 'a site that was restored from a backup reuses revisions that its peers know',
    source: 'cht-core#8093',
    edits: [
      {
        file: 'src/sync/protocol/fallback/detect-restore.ts',
        find: 'if (checkpoint === undefined || isInLocalHistory(log, checkpoint.cursor))',
        replace: 'if (checkpoint === undefined || log.revision >= 0)',
      },
    ],
  },
  {
    name: 'unconfirmed-writes-keep-their-names',
    bug: 'a site that was recovered from one member has writes under revisions that peers know',
    source: 'cht-core#8093',
    edits: [
      {
        file: 'src/sync/site/prepare-site.ts',
        find: "startOfRecoveredEpoch(metadata), 'recovered'",
        replace: "log.revision, 'recovered'",
      },
    ],
  },
  {
    name: 'settled-versions-are-not-sent',
    bug: 'a site that knows both sides of a conflict never receives its resolution',
    source: 'Parker et al. 1983: detection of mutual inconsistency',
    edits: [{ file: TAIL, find: 'if (version.settled === true) return true;', replace: '' }],
  },
  {
    name: 'waiting-versions-count-as-known',
    bug: 'a dead letter counts as known, so it is not sent again and a deletion discards it',
    source: 'earthstar#39',
    edits: [
      {
        file: METADATA,
        find: 'exclude(sum, this.deadLetters.lowest(at), site);',
        replace: '',
      },
    ],
  },
  {
    name: 'vector-of-now-with-the-place-of-then',
    bug: 'the peer believes that it has writes which come after the end of the batch',
    source: 'rxdb#3393',
    edits: [
      {
        file: METADATA,
        find: 'revision < this.log.revision',
        replace: 'revision !== undefined && revision < 0',
      },
    ],
  },
  {
    name: 'late-batch-is-taken',
    bug: 'a stale batch moves the checkpoint backwards, or past changes that are missing',
    source: 'etcd#13271',
    edits: [
      {
        file: APPLIER,
        find: '!isSameCheckpoint(batch.after, this.#site.checkpointIn(peer).checkpoint)',
        replace: 'false',
      },
      {
        file: APPLIER,
        find: ' || !isSameCheckpoint(batch.after, checkpoint)) return undefined;',
        replace: ') return undefined;',
      },
    ],
  },
  {
    name: 'own-writes-left-out-by-name',
    bug: 'a site that was restored never gets back the writes that it has lost',
    source: 'pouchdb#585',
    edits: [
      {
        file: TAIL,
        find: '!covers(this.#known, version.stamp.dot)',
        replace: '!Object.keys(this.#known).some((site) => site[0] === version.stamp.dot.site[0])',
      },
    ],
  },
  {
    name: 'slow-member-seems-restored',
    bug: 'a member that lags behind its own cluster begins a new epoch for all of it',
    source: 'consul-replicate#82',
    edits: [
      {
        file: 'src/sync/lineage/site-lineage.ts',
        find: 'lagging behind its own cluster.\n    await this.#store.refresh();',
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
        find: 'cursorAt(log, tail.revision)',
        replace: 'cursorAt(log, checkpoint?.scan === undefined ? tail.revision : revision)',
      },
    ],
  },
  {
    name: 'new-history-taken-for-the-lost-one',
    bug: 'a restored site begins its epoch after a new write, since a peer has seen that one',
    source: 'cht-core#8093',
    edits: [
      {
        file: 'src/sync/protocol/fallback/detect-restore.ts',
        find: 'return lost < 0 ? [] : cursors',
        replace: 'return lost < 0 ? cursors : cursors',
      },
    ],
  },
];
