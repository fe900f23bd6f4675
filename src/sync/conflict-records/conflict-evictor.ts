// Keeps the records of resolved conflicts within their bounds. Records that lost nothing go first.
// Removing any other one removes the last copy of a write, so the same transaction counts it.
//
// The records of what a restored hub has lost are outside these bounds. They come all at once,
// before anyone can read them, and each only takes the place of a value that the device had.

import {
  type KeyCondition,
  KvClient,
  type KvProposer,
  proposeWrites,
  type Write,
} from '../../kv/index.ts';
import { decodeUtf8, encodeUtf8 } from '../../lib/encodings.ts';
import { hasCode } from '../../lib/error-helpers.ts';
import { siteNameOf } from '../../versions/index.ts';
import type { WorkPause } from '../common/work-slices.ts';
import { METADATA_NAMESPACE } from '../protocol/index.ts';
import { withSuffix } from './derived-name.ts';
import { conflictRecords, conflictsOf, isOpenOutcome, RESTORE } from './stored-conflict.ts';

export interface EvictorOptions {
  readonly proposer: KvProposer;
  readonly namespace: string;
  readonly by: string;
  readonly maxConflicts: number;
  /** The bound for superseded records. It may change with the settings of the machine. */
  readonly maxBytes: () => number;
}

interface ResolvedRecord {
  readonly condition: KeyCondition;
  /** The site that wrote the source. Undefined if the decision lost nothing. */
  readonly loserWith: string | undefined;
  readonly decidedAt: number;
  /** 0 unless the record is superseded. */
  readonly bytes: number;
}

/** The maximum number of conflicts that one command removes. */
const MAX_REMOVED = 1000;
/** Each eviction frees this share of a bound, so that the scan of all records is rare. */
const SHARE = 0.1;
/** Reading a record takes about as long as parsing this many bytes. */
const RECORD_BYTES = 500;
const REASON = 'removed to make room for new conflicts';

/** The key in `.sync` that counts the evicted losers of a namespace. */
export function keyOfEvictions(namespace: string): string {
  return withSuffix(`evicted ${namespace}`, '');
}

/** The content of that key: the counts by the other site of each conflict. */
export function decodeEvictions(content: Uint8Array | undefined): Map<string, number> {
  if (content === undefined) return new Map();
  return new Map((JSON.parse(decodeUtf8(content)) as { losers: [string, number][] }).losers);
}

export class ConflictEvictor {
  pause: WorkPause | undefined;
  readonly #options: EvictorOptions;
  /** The bytes that may be added before the superseded records are measured again. */
  #slackBytes = 0;
  /** The number of records outside the bounds, at the last scan. */
  #exempt = 0;

  constructor(options: EvictorOptions) {
    this.#options = options;
  }

  /** The number of records that the namespace may have, with those that are never evicted. */
  get capacity(): number {
    return this.#options.maxConflicts + this.#exempt;
  }

  async evicted(): Promise<{ readonly counts: Map<string, number>; readonly revision: number }> {
    const key = keyOfEvictions(this.#options.namespace);
    const query = { type: 'get', namespace: METADATA_NAMESPACE, key } as const;
    const [stored] = (await this.#options.proposer.read(query)).versions;
    return { counts: decodeEvictions(stored?.content), revision: stored?.revision ?? 0 };
  }

  /** Returns false if there is room for `count` more records already, or none can be made. */
  async makeRoom(count: number): Promise<boolean> {
    const { maxConflicts } = this.#options;
    const before = this.capacity;
    const { resolved, size } = await this.#scan();
    const missing = size + count - this.capacity;
    if (missing <= 0 || resolved.length === 0) return this.capacity > before;
    const lossless = resolved.filter(({ loserWith }) => loserWith === undefined);
    const losers = resolved.filter(({ loserWith }) => loserWith !== undefined);
    const share = Math.ceil(maxConflicts * SHARE);
    // If only a few records were freed, the next conflict would have to read all of them again.
    const isEnough = lossless.length >= Math.max(missing, share / 2);
    const candidates = isEnough ? lossless : [...lossless, ...losers];
    await this.#remove(candidates.slice(0, Math.max(missing, share)));
    return true;
  }

  /** Notes a superseded record that is about to be written. */
  adding(bytes: number): void {
    this.#slackBytes -= bytes;
  }

  /** Removes the oldest superseded records, if they exceed their bound. */
  async trim(): Promise<void> {
    if (this.#slackBytes >= 0) return;
    const maxBytes = this.#options.maxBytes();
    const superseded = (await this.#scan()).resolved.filter(({ bytes }) => bytes > 0);
    let total = superseded.reduce((sum, { bytes }) => sum + bytes, 0);
    const wanted = total > maxBytes ? maxBytes * (1 - SHARE) : total;
    const oldest: ResolvedRecord[] = [];
    for (const record of superseded) {
      if (total <= wanted) break;
      oldest.push(record);
      total -= record.bytes;
    }
    try {
      await this.#remove(oldest);
    } catch (error) {
      // Another call has evicted at the same time. The next one measures again.
      if (hasCode(error, 'ERR_CONDITION')) return;
      throw error;
    }
    // Other members of this site add records too.
    this.#slackBytes = Math.min(maxBytes - total, maxBytes * SHARE);
  }

  /** The resolved records are sorted by age, the oldest first. */
  async #scan(): Promise<{ readonly size: number; readonly resolved: readonly ResolvedRecord[] }> {
    const namespace = conflictsOf(this.#options.namespace);
    const { decode } = conflictRecords();
    const codec = {
      encode: (): Uint8Array => new Uint8Array(0),
      decode: (bytes: Uint8Array) => ({ record: decode(bytes), length: bytes.length }),
    };
    const records = new KvClient({ proposer: this.#options.proposer, namespace, codec });
    const resolved: ResolvedRecord[] = [];
    let size = 0;
    let exempt = 0;
    for await (const { content, createdAt, key, revision } of records.list()) {
      size++;
      await this.pause?.(RECORD_BYTES);
      // A conflict that cannot be decoded may be open.
      if (content === undefined || isOpenOutcome(content.record.outcome)) continue;
      const { by, conflict, decidedAt, isLossless } = content.record;
      if (by === RESTORE && decidedAt !== undefined) {
        exempt++;
        continue;
      }
      resolved.push({
        condition: { namespace, key, revision },
        loserWith: isLossless === true ? undefined : siteNameOf(conflict.source.stamp.dot.site),
        decidedAt: decidedAt ?? createdAt,
        bytes: decidedAt === undefined ? 0 : content.length,
      });
    }
    this.#exempt = exempt;
    const revisionOf = ({ condition }: ResolvedRecord) => Number(condition.revision);
    resolved.sort((a, b) => a.decidedAt - b.decidedAt || revisionOf(a) - revisionOf(b));
    return { size, resolved };
  }

  async #remove(records: readonly ResolvedRecord[], step = MAX_REMOVED): Promise<void> {
    for (let at = 0; at < records.length; at += step) {
      const some = records.slice(at, at + step);
      try {
        await this.#removeTogether(some);
      } catch (error) {
        if (!hasCode(error, 'ERR_COMMAND_TOO_LARGE') || some.length === 1) throw error;
        await this.#remove(some, Math.ceil(some.length / 2));
      }
    }
  }

  /** The conditions protect a conflict that was reopened: its source is stored nowhere else. */
  async #removeTogether(records: readonly ResolvedRecord[]): Promise<void> {
    const { by, namespace, proposer } = this.#options;
    const conditions = records.map(({ condition }) => condition);
    const writes: Write[] = conditions.map(({ revision: _, ...name }) => ({
      ...name,
      delete: true,
    }));
    const sites = records.flatMap(({ loserWith }) => loserWith ?? []);
    if (sites.length > 0) {
      const { counts, revision } = await this.evicted();
      for (const site of sites) counts.set(site, (counts.get(site) ?? 0) + 1);
      const name = { namespace: METADATA_NAMESPACE, key: keyOfEvictions(namespace) };
      const content = encodeUtf8(JSON.stringify({ format: 1, losers: [...counts] }));
      writes.push({ ...name, content, contentType: 'application/json' });
      conditions.push({ ...name, revision });
    }
    await proposeWrites(proposer, { writes, conditions, by, reason: REASON });
  }
}
