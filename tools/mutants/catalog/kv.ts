// Bugs in keys with history: what watchers are told, what conditions hold, what leases end, and
// what of all this a snapshot brings back.
import type { Mutant } from '../mutant.ts';

const MACHINE = 'src/kv/machine/kv-machine.ts';
const OPENING = 'src/kv/client/opening-revision.ts';
const SNAPSHOT = 'src/kv/state/kv-snapshot.ts';

export const KV: readonly Mutant[] = [
  {
    name: 'watchers-not-woken-by-a-snapshot',
    bug: 'a member that got a snapshot tells its watchers nothing of what that has changed',
    source: 'etcd#8411',
    edits: [{ file: MACHINE, find: '    this.#watchers.notifyAll(seen);\n', replace: '' }],
  },
  {
    name: 'restarted-watch-replays-own-log',
    bug: 'the watch of a restarted member reports the last writes before the restart again',
    source: 'docs/guide/kv.md',
    edits: [{ file: OPENING, find: 'this.#parts.replayedRevision ?? 0', replace: '0' }],
  },
  {
    name: 'opening-trusts-both-clocks',
    bug: 'a new process whose clock is ahead skips writes that came after its watch',
    source: 'docs/guide/kv.md',
    edits: [{ file: OPENING, find: 'this.#openedMs - CLOCK_ERROR_MS', replace: 'this.#openedMs' }],
  },
  {
    name: 'opening-ignores-stale-reads',
    bug: 'a watch skips the changes that an early local read has not seen',
    source: 'docs/guide/kv.md',
    edits: [
      { file: OPENING, find: 'Math.min(this.#oldestRead, answer.revision)', replace: 'Infinity' },
    ],
  },
  {
    name: 'opening-trusts-other-sites',
    bug: 'a new process skips a write that another site delivers after its watch began',
    source: 'docs/guide/kv.md',
    edits: [
      {
        file: 'src/kv/machine/housekeeping-queries.ts',
        find: 'siteNameOf(row.version().stamp.dot.site) === siteNameOf(settings.site)',
        replace: 'true',
      },
    ],
  },
  {
    name: 'slow-watcher-goes-on-from-now',
    bug: 'a watcher that was busy misses what was written between its last event and now',
    source: 'gazette/core#337',
    edits: [
      {
        file: 'src/kv/client/watch.ts',
        find: 'seen = change.revision;',
        replace: 'seen = (machine as KvMachine).revision;',
      },
    ],
  },
  {
    name: 'transactions-split-by-a-snapshot',
    bug: 'after a restart the writes of one transaction are told one by one',
    source: 'python-etcd3#729',
    edits: [
      {
        file: SNAPSHOT,
        find: 'ends: log.ends(),',
        replace: 'ends: [],',
      },
    ],
  },
  {
    name: 'leases-not-in-the-snapshot',
    bug: 'a member that starts from a snapshot knows no lease, and keeps keys that others delete',
    source: 'etcd#12651',
    edits: [{ file: SNAPSHOT, find: 'leases = state.leases.all()', replace: 'leases = []' }],
  },
  {
    name: 'lease-ends-a-key-that-left-it',
    bug: 'a key that was written again without its lease is deleted when that ends',
    source: 'etcd#6102',
    edits: [
      {
        file: 'src/kv/state/leases.ts',
        find: '      this.#keysOf.get(before)?.delete(name);\n',
        replace: '',
      },
    ],
  },
  {
    name: 'condition-holds-for-a-deleted-key',
    bug: 'a write that asks for a certain revision of a key is done when the key is gone',
    source: 'etcd#7184',
    edits: [
      {
        file: 'src/kv/machine/refusals.ts',
        find: 'revision === wanted) return',
        replace: 'revision <= wanted) return',
      },
    ],
  },
  {
    name: 'deletion-forgotten-too-early',
    bug: 'what is compacted takes along a later deletion, which some watchers have not seen',
    source: 'etcd#18089',
    edits: [
      {
        file: 'src/kv/state/retention.ts',
        find: ' && rows.latest(id).revision <= floor;',
        replace: ';',
      },
    ],
  },
  {
    name: 'leases-end-while-nobody-leads',
    bug: 'after a time without a majority the leases of living holders are over',
    source: 'etcd#2660',
    edits: [
      {
        file: 'src/kv/state/kv-state.ts',
        find: '    this.leases.extendAll(timeMs, timeMs - lastMs);\n',
        replace: '',
      },
    ],
  },
  {
    name: 'author-not-compared',
    bug: 'a member that has another author for a write is not noticed',
    source: 'etcd#13766',
    edits: [
      {
        file: 'src/kv/state/state-hash.ts',
        find: '    mixer.text(version.createdBy);\n',
        replace: '',
      },
    ],
  },
  {
    name: 'older-options-prune',
    bug: 'a member that has older options and leads makes all members forget what is to be kept',
    source: 'nats.go#1538',
    edits: [
      {
        file: 'src/kv/machine/wanted-settings.ts',
        find: 'isMore(value, before)',
        replace: 'value !== before',
      },
    ],
  },
  {
    name: 'deletion-forgotten-before-all-know-it',
    bug: 'a deletion is removed although a site that has written the key does not know of it',
    source: 'couchbase/sync_gateway#426',
    edits: [
      {
        file: 'src/kv/state/retention.ts',
        find: 'if (includes(known, stamp.ctx)) return true;',
        replace: 'return true;',
      },
    ],
  },
  {
    name: 'epoch-begins-twice',
    bug: 'when two members notice that their site was restored, it begins two epochs',
    source: 'medic/cht-core#8093',
    edits: [
      {
        file: 'src/kv/machine/epochs.ts',
        find: 'if (state.settings.site !== from || isFormer) return;',
        replace: 'if (isFormer) return;',
      },
    ],
  },
  {
    name: 'marks-not-in-the-snapshot',
    bug: 'a member that starts from a snapshot no longer knows the history that others remember',
    source: '389ds/389-ds-base#6035',
    edits: [{ file: SNAPSHOT, find: 'state.log.restoreHashes(hashes)', replace: 'void hashes' }],
  },
  {
    name: 'decision-lost-in-a-copy',
    bug: 'a version that a decision chose is read as any other, so it is not sent to other sites',
    source: 'ravendb/ravendb#4567',
    edits: [
      {
        file: 'src/kv/machine/copy-version.ts',
        find: '  if (settled !== undefined) copy.settled = settled;\n',
        replace: '',
      },
    ],
  },
  {
    name: 'deletion-lets-writes-past-the-quota',
    bug: 'a full leader accepts a transaction that adds keys, if it also deletes one',
    source: 'redis#8478',
    edits: [
      {
        file: 'src/kv/quota/growth.ts',
        find: "(['data', 'job', 'lock'] as const)",
        replace: "(['none', 'data', 'job', 'lock'] as const)",
      },
    ],
  },
  {
    name: 'compaction-refused-at-the-quota',
    bug: 'a full leader refuses the compaction that would make room',
    source: 'kubernetes#94029',
    edits: [
      {
        file: 'src/kv/quota/growth.ts',
        find: "    case 'pin':\n",
        replace: "    case 'pin':\n    case 'compact':\n",
      },
    ],
  },
  {
    name: 'burst-passes-the-quota',
    bug: 'a leader logs all commands that wait, as long as the applied ones are within the quota',
    source: 'redis#6565',
    edits: [
      {
        file: 'src/node/requests/admission.ts',
        find: '      if (bytes <= 0) break;\n',
        replace: '',
      },
    ],
  },
];
