// Decides the outcome of one version from another site, and writes nothing. A newer version
// replaces the local one, a version that is already known changes nothing, and a conflict goes to
// the resolver. If the resolver cannot decide, the conflict stays open.
import {
  type Conflict,
  type ConflictDetector,
  type ConflictResolver,
  type Decision,
  newerSide,
  type Side,
  sideOfEqual,
  sideOfKnown,
} from '../../conflicts/index.ts';
import type { Clock } from '../../contracts/index.ts';
import {
  byteValues,
  decodeVersion,
  KvClient,
  type KvProposer,
  receivedWrite,
  type ValueCodec,
  type Write,
} from '../../kv/index.ts';
import {
  compareStamps,
  includes,
  knows,
  labelsOfMerge,
  type Vector,
  type Version,
} from '../../versions/index.ts';
import { askResolver } from './ask-resolver.ts';
import { BaseFinder } from './base-finder.ts';
import { ConflictStore, type RecordedConflict } from './conflict-store.ts';
import { writesOfResolver } from './decided-writes.ts';
import {
  conflictIdOf,
  decodeConflict,
  isOpenOutcome,
  type StoredConflict,
} from './stored-conflict.ts';
import type { Reception } from './version-planner.ts';

export interface DeciderOptions<V> {
  /** Used only for reads. */
  readonly proposer: KvProposer;
  readonly namespace: string;
  readonly codec: ValueCodec<V>;
  readonly detector: ConflictDetector;
  readonly resolver: ConflictResolver<V>;
  /** Decides if the codec cannot decode one of the sides. Without it, the conflict stays open. */
  readonly resolverOfBytes?: ConflictResolver<Uint8Array> | undefined;
  readonly resolverTimeoutMs: number;
  readonly clock: Pick<Clock, 'after'>;
}

/** The outcome for one version, and the writes that carry it out. */
export interface VersionVerdict {
  readonly reception: Reception;
  /** The write of the key, if there is one. A copy of the older side goes before it. */
  readonly writes: readonly Write[];
  /** The record of the conflict, if there is one. It is written right after the key. */
  readonly recorded?: RecordedConflict;
  /** The key's open conflicts, which must be re-evaluated after these writes. */
  readonly open: readonly string[];
}

type VersionOutcome = Omit<VersionVerdict, 'open'>;

const KNOWN: VersionOutcome = { reception: { type: 'known' }, writes: [] };
/** The author of decisions that need no resolver. */
const KNOWN_WRITES = 'known-writes';

export class VersionDecider<V> {
  readonly #options: DeciderOptions<V>;
  readonly #keys: KvClient<Uint8Array>;
  /** Reads the sides as bytes: a value that cannot be decoded must not hide the later ones. */
  readonly #conflicts: ConflictStore<Uint8Array>;
  readonly #bases: BaseFinder<V>;

  constructor(options: DeciderOptions<V>) {
    const { codec, namespace, proposer } = options;
    this.#options = options;
    this.#keys = new KvClient({ proposer, namespace, codec: byteValues() });
    this.#conflicts = new ConflictStore({ proposer, namespace, codec: byteValues() });
    this.#bases = new BaseFinder({ proposer, namespace, codec });
  }

  /**
   * The fast path, which reads and decodes nothing. `source` means that the received version
   * becomes the current one. Undefined if there may be a conflict. It ignores earlier conflicts.
   */
  decideFast(
    local: Version | undefined,
    remote: Version,
    known: Vector,
  ): 'source' | 'known' | undefined {
    if (local === undefined) return knows(known, remote) ? 'known' : 'source';
    const order = compareStamps(remote.stamp, local.stamp);
    if (order === 'concurrent') return undefined;
    if (this.#options.detector.detect(local, remote) !== undefined) return undefined;
    if (order !== 'ahead') return 'known';
    // The later of two deletions may not have arrived here. Do not resurrect a version it covers.
    const isDeletedSince = local.deleted && remote.settled !== true && knows(known, remote);
    return isDeletedSince ? 'known' : 'source';
  }

  async decide(remote: Version, known: Vector): Promise<VersionVerdict> {
    const [[local], about] = await Promise.all([
      this.#keys.history(remote.key, { limit: 1 }),
      this.#conflicts.about(remote.key),
    ]);
    const id = conflictIdOf(remote);
    const earlier = about.find((stored) => stored.id === id);
    const outcome = await this.#compare(local, remote, known, earlier);
    const isWritten = outcome.writes.length > 0;
    // The new version may have resolved open conflicts, also those with other sites.
    const open = about.filter(({ conflict, id: each, isOpen }) => {
      const isReplaced = outcome.recorded !== undefined && each === id;
      const isStale = isWritten || conflict.target.revision !== local?.revision;
      return isOpen && isStale && !isReplaced;
    });
    return { ...outcome, open: open.map(({ id }) => id) };
  }

  /** `earlier` is the key's last conflict with that site, if there was one. */
  async #compare(
    local: Version | undefined,
    remote: Version,
    known: Vector,
    earlier: StoredConflict<Uint8Array> | undefined,
  ): Promise<VersionOutcome> {
    const open = earlier?.isOpen === true ? earlier : undefined;
    const before = open && compareStamps(remote.stamp, open.conflict.source.stamp);
    if (before === 'behind') return KNOWN;
    const simple = this.decideFast(local, remote, known);
    if (simple === 'known') return KNOWN;
    if (local === undefined || simple === 'source') return outcomeOf(remote, local, 'source');
    const found = this.#options.detector.detect(local, remote);
    if (found !== undefined) {
      if (open?.conflict.id !== found.id) return this.#settle(found, earlier);
      return { reception: { type: 'open', id: open.id }, writes: [] };
    }
    const side = sideOfKnown(remote, local) ?? this.#sideOfEqual(remote, local);
    return outcomeOf(remote, local, side);
  }

  async #settle(
    found: Conflict<Uint8Array>,
    earlier: StoredConflict<Uint8Array> | undefined,
  ): Promise<VersionOutcome> {
    const { source, target } = found;
    const side = found.type === 'concurrentModification' ? sideOfKnown(source, target) : undefined;
    if (side === 'target' && includes(target.stamp.ctx, source.stamp.ctx)) return KNOWN;
    const raw = await this.#bases.addTo(found);
    const { decision, writes } =
      side === undefined
        ? await this.#resolve(raw)
        : decided(raw, raw, { type: side, by: KNOWN_WRITES }, byteValues());
    const { by, type: outcome } = decision;
    const reason = 'reason' in decision ? decision.reason : undefined;
    const labels = outcome === 'merged' ? labelsOfMerge(source, target) : undefined;
    const record = { conflict: raw, outcome, by, reason };
    const recorded = this.#conflicts.record(record, earlier, labels);
    const type = isOpenOutcome(outcome) ? 'open' : 'resolved';
    return { reception: { type, id: recorded.write.key }, writes, recorded };
  }

  async #resolve(raw: Conflict<Uint8Array>): Promise<DecisionWrites> {
    const { codec, resolver, resolverOfBytes } = this.#options;
    let conflict: Conflict<V>;
    try {
      conflict = decodeConflict(raw, codec);
    } catch (error) {
      if (resolverOfBytes === undefined) return undecided(resolver.name, error);
      return this.#runResolver(resolverOfBytes, raw, raw, byteValues());
    }
    return this.#runResolver(resolver, raw, conflict, codec);
  }

  /**
   * If the resolver fails, or returns a value that cannot be encoded, the conflict stays open, for
   * a person or a later decision.
   */
  async #runResolver<T>(
    resolver: ConflictResolver<T>,
    raw: Conflict<Uint8Array>,
    conflict: Conflict<T>,
    codec: ValueCodec<T>,
  ): Promise<DecisionWrites> {
    const { clock, resolverTimeoutMs } = this.#options;
    try {
      const decision = await askResolver(resolver, conflict, resolverTimeoutMs, clock);
      return decided(raw, conflict, decision, codec);
    } catch (error) {
      return undecided(resolver.name, error);
    }
  }

  #sideOfEqual(remote: Version, local: Version): Side {
    const { codec, resolver } = this.#options;
    try {
      return sideOfEqual(resolver, decodeVersion(remote, codec), decodeVersion(local, codec));
    } catch {
      return newerSide({ source: remote, target: local });
    }
  }
}

interface DecisionWrites {
  readonly decision: Decision<unknown>;
  readonly writes: readonly Write[];
}

function decided<T>(
  { source, target }: Conflict<Uint8Array>,
  conflict: Conflict<T>,
  decision: Decision<T>,
  codec: ValueCodec<T>,
): DecisionWrites {
  const seen = target.revision;
  return { decision, writes: writesOfResolver({ conflict, decision, source, seen }, codec) };
}

function undecided(by: string, error: unknown): DecisionWrites {
  // A parser's message may end within a character, and no record can hold that.
  const reason = Buffer.from(String((error as Error)?.message ?? error)).toString();
  return { decision: { type: 'deferred', by, reason }, writes: [] };
}

function outcomeOf(version: Version, local: Version | undefined, take: Side): VersionOutcome {
  // The local version wins and already covers the other one, so there is nothing to write.
  const isKnown = local !== undefined && includes(local.stamp.ctx, version.stamp.ctx);
  if (take === 'target' && isKnown) return KNOWN;
  const writes = [writeOfReceived(version, local, take)];
  return { reception: { type: take === 'source' ? 'taken' : 'known' }, writes };
}

export function writeOfReceived(version: Version, local: Version | undefined, take: Side): Write {
  return receivedWrite(version, take, local?.revision ?? 0);
}
