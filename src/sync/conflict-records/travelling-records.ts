// The form in which the record of a conflict travels to another site, and is stored there. See
// `protocol/batches/losers.ts`.
import { idOf } from '../../conflicts/internal.ts';
import { MsgpackReader } from '../../encoding/msgpack/index.ts';
import { checkVersion, siteNameOf, type Version } from '../../versions/index.ts';
import { faultOfLimits } from '../../versions/internal.ts';
import type { LoserReader } from '../protocol/index.ts';
import { type ConflictRecord, conflictsOf } from './stored-conflict.ts';

/** Marks the loser of a record that is too long for a message, and so travels alone. */
const ALONE = 'loser-of-conflict';
/** A record has three versions, each with at most a thousand sites and a thousand parents. */
const MAX_ITEMS = 30_000;
/** With `both`, the loser has a key of its own. */
const LOSING_OUTCOMES: readonly unknown[] = ['source', 'target', 'merged'];
const CONFLICT_TYPES: readonly unknown[] = [
  'concurrentModification',
  'versionConflict',
  'contentConflict',
];

const reader = new MsgpackReader(MAX_ITEMS);

export const LOSER_READER: LoserReader = {
  recordsOf: conflictsOf,
  toSend(stored, { notVia, writer }) {
    // Spares a hub from decoding all records for each of its devices.
    if (writer !== undefined && !mentions(stored, writer)) return;
    const record = losingRecordIn(stored);
    if (record === undefined || (notVia !== undefined && record.via?.includes(notVia))) return;
    const { source, target } = record.conflict;
    const writers = [source, target].map(({ stamp }) => siteNameOf(stamp.dot.site));
    if (writer !== undefined && !writers.includes(writer)) return;
    if (faultOfLimits(stored) === undefined) return stored;
    // Of the two sides of a merge, the target is the one that was not sent to this site.
    const loser = record.conflict[record.outcome === 'target' ? 'source' : 'target'];
    const { namespace, revision, stamp } = stored;
    const labels = { [ALONE]: '' };
    return {
      ...loser,
      namespace,
      revision,
      labels,
      parents: [],
      stamp: { ...stamp, hlc: loser.stamp.hlc },
    };
  },
};

/**
 * Returns the record to store for one that a peer has sent. It is superseded from the start: its
 * dots are those of another time and place, so no decision may build on them. Undefined for what no
 * site sends.
 */
export function receivedRecord(sent: Version, namespace: string): ConflictRecord | undefined {
  const record =
    sent.labels?.[ALONE] === undefined ? losingRecordIn(sent) : recordOfLoser(sent, namespace);
  if (record === undefined) return undefined;
  const { by, conflict, guesses, outcome, reason, via = [] } = record;
  const { decidedAt = sent.createdAt, openedAt = decidedAt } = record;
  const { source, target, type } = conflict;
  const { key } = source;
  if (source.namespace !== namespace || target.namespace !== namespace || target.key !== key)
    return;
  return {
    conflict: { id: idOf(target, source), type, namespace, key, source, target },
    outcome,
    by,
    reason,
    guesses,
    openedAt,
    decidedAt,
    via: [...new Set([...via, siteNameOf(sent.stamp.dot.site)])],
  };
}

function mentions({ content }: Version, text: string): boolean {
  if (content === undefined) return false;
  return Buffer.from(content.buffer, content.byteOffset, content.length).includes(text);
}

function recordOfLoser({ labels: _, ...sent }: Version, namespace: string): ConflictRecord {
  const loser = { ...sent, namespace };
  const sides = { id: '', namespace, key: sent.key, source: loser, target: loser };
  const reason = 'the record was too long to travel, so both sides are the loser';
  return {
    conflict: { ...sides, type: 'concurrentModification' },
    outcome: 'target',
    by: '',
    reason,
  };
}

/** Trusts nothing in the content: a device may have sent it, or a custom planner written it. */
function losingRecordIn({ content }: Version): ConflictRecord | undefined {
  if (content === undefined) return undefined;
  try {
    const record = reader.read(content) as ConflictRecord;
    const {
      by,
      conflict,
      decidedAt = 0,
      guesses = [],
      openedAt = 0,
      reason = '',
      via = [],
    } = record;
    if (record.isLossless === true || !LOSING_OUTCOMES.includes(record.outcome)) return undefined;
    const [source, target] = [checkVersion(conflict.source), checkVersion(conflict.target)];
    const isValid =
      CONFLICT_TYPES.includes(conflict.type) &&
      [source, target].every((side) => faultOfLimits(side) === undefined) &&
      [[by, reason], guesses, via].every((list) =>
        list.every((text) => typeof text === 'string'),
      ) &&
      [decidedAt, openedAt].every(Number.isFinite);
    return isValid ? { ...record, conflict: { ...conflict, source, target } } : undefined;
  } catch {
    return undefined;
  }
}
