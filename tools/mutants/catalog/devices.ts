// Bugs in what a hub accepts from its devices, and in what it passes on to them.
import { fromRows, type Mutant } from '../mutant.ts';

const ADMIT = 'src/sync/hub/admit.ts';
const DEVICE_SCAN = 'src/sync/protocol/batches/device-scan.ts';
const DISCARD = 'src/sync/hub/discard-unsent.ts';
const TAKEN_LOSERS = 'src/sync/protocol/batches/taken-losers.ts';

export const DEVICES: readonly Mutant[] = fromRows('docs/guide/devices.md', [
  [
    'device-reads-beyond-its-grants',
    'a device gets every namespace that it asks for',
    ADMIT,
    " && isGranted(grants, 'read', each)",
    '',
  ],
  [
    'device-writes-what-it-may-only-read',
    'a hub applies the changes that a device has made to a read-only namespace',
    ADMIT,
    'admitted.has(namespace),',
    'namespace !== undefined,',
  ],
  [
    'device-vouches-for-others',
    "a hub believes what a device claims to know of other sites' writes",
    ADMIT,
    'isOwn && id in heads ? revision : 0',
    'revision',
  ],
  [
    'device-is-believed-to-have-undone-writes',
    'a hub withholds a write from the device that has made and undone it',
    'src/sync/protocol/batches/log-tail.ts',
    'header.access ? {} : ',
    '',
  ],
  [
    'batch-omits-the-lines-of-third-sites',
    'a device confuses the two histories of another device',
    'src/sync/protocol/lineage/sent-lines.ts',
    'others.length > 0 &&',
    'false &&',
  ],
  [
    'unfinished-scan-proves-nothing',
    'tombstones stay for the keys of a device that was revoked during a scan',
    DEVICE_SCAN,
    'epochs.some((site) => site in stamp.ctx)',
    'false',
  ],
  [
    'device-sends-keys-ahead-of-its-scan',
    'a hub gets a write that no batch has proven',
    DEVICE_SCAN,
    'scope === namespace || rangeUpTo(namespace, key) <= scope',
    'true',
  ],
  [
    'range-covers-later-keys',
    'keys that a scan has not reached count as deleted',
    'src/versions/knowledge.ts',
    '(scope <= range ? [known] : [])',
    '[known]',
  ],
  [
    'key-deleted-in-a-range-returns',
    'a hub takes a key again whose tombstone it has purged by a range',
    'src/sync/protocol/batches/batch-changes.ts',
    'if (ranges.length === 0) return versions;',
    'return versions;',
  ],
  [
    'page-omits-its-ranges',
    'a device keeps a key whose tombstone the hub has purged by a range',
    'src/sync/protocol/batches/collect.ts',
    'ranges.length > 0 &&',
    'false &&',
  ],
  [
    'widened-grant-keeps-the-copy-whole',
    'a hub believes that it has the writes which it dropped under a read-only grant',
    'src/sync/protocol/formats/peer-record.ts',
    'isRescan && gaps.length === 0',
    'isRescan',
  ],
  [
    'erased-record-is-taken-again',
    'a hub takes a conflict record that it has erased, when a grant returns',
    TAKEN_LOSERS,
    'if (since === 0) return versions;',
    'if (since >= 0) return versions;',
  ],
  [
    'owed-record-counts-as-taken',
    'a hub drops a conflict record that release 0.8 has never sent',
    TAKEN_LOSERS,
    'return record.owesLosers ?? [];',
    'return [];',
  ],
  [
    'kept-leased-key-is-silent',
    'a hub keeps a key whose lease has ended, and does not warn',
    ADMIT,
    'return !hasLifetimeLabel(local);',
    'return false;',
  ],
  [
    'second-discard-brings-back-the-first',
    'a discard brings back a waiting write of a transaction that was discarded before',
    DISCARD,
    '[...parts, ...earlier]',
    'parts',
  ],
  [
    'interrupted-discard-releases-keys',
    'a discard stops holding the waiting writes back before it has taken all of them back',
    DISCARD,
    'if (some.at(-1) === all.at(-1)) writes.push',
    'writes.push',
  ],
  [
    'discarded-write-stands-in',
    'a device sends a discarded write in place of a later, waiting write',
    'src/sync/status/joint-writes.ts',
    'firstPartUnder(this.#log, before, this.#discarded)',
    'firstPartUnder(this.#log, before, new Set())',
  ],
  [
    'old-transaction-arrives-in-part',
    'a device sends a part of a waiting transaction that its change log no longer has',
    'src/sync/status/regroup-writes.ts',
    'if (after >= floor) return;',
    'if (after >= 0) return;',
  ],
  [
    'discard-drops-a-compacted-write',
    'a discard goes ahead although the write that should return is no longer stored',
    DISCARD,
    'if (before === undefined && first.parents.some(isUnsentDot)) throw compacted();',
    '',
  ],
  [
    'discard-guesses-a-transaction',
    'a discard takes back a write that only seems to belong to a refused transaction',
    DISCARD,
    'if (!versions.some(isStampedAhead))',
    'if (versions.length > 0)',
  ],
  [
    'discard-beside-another-peer',
    'a device discards changes that another peer keeps',
    DISCARD,
    'if (sharing === undefined) return;',
    'if (sharing !== null) return;',
  ],
  [
    'cut-off-member-answers-pushes',
    'one of several members answers the pushes from a balancer, although it is cut off',
    'src/sync/server/sync-server.ts',
    'if (!isApplied) await site.refresh({ timeoutMs: LEADER_MS });',
    '',
  ],
]);
