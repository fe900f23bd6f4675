// The client side of a consistency check with one peer. Set reconciliation sketches reveal which
// keys may differ. Both sites' versions and checkpoints are then compared for those keys, because
// some differences are only replication lag. If the sketches do not decode, the sites fall back to
// comparing range digests of all their keys.
import { CoxswainError } from '../../errors.ts';
import { ByteWriter, frameError, joinBytes } from '../../lib/bytes.ts';
import {
  CELL_BYTES,
  RatelessSketch,
  type SketchDifference,
  SUMMARY_BYTES,
} from '../../reconcile/index.ts';
import type { Traffic } from '../client/sync-client.ts';
import type { ComparisonParts } from '../engine/engine-types.ts';
import {
  type CompareRequest,
  decodePlan,
  digestsAfter,
  encodePlan,
  type FindRequest,
  PLAN_ID_BYTES,
  type Scan,
  type SiteHeader,
  type SyncResponse,
} from '../protocol/index.ts';
import type { SketchSnapshot } from '../site/sketches.ts';
import {
  type ComparedKey,
  type ComparedKeyName,
  comparedKeys,
  lagBetween,
  localKeysIn,
} from './compared-keys.ts';

export type { ComparedKey };

/** Keys that may differ. Only the other site knows the names of those in `hashes`. */
export interface Suspects {
  readonly names: readonly ComparedKeyName[];
  readonly hashes: readonly bigint[];
  /** The plan that the hashes were computed with. */
  readonly planId?: number;
}

/** The maximum number of attempts when the plan or the sketch changes between two requests. */
const MAX_ATTEMPTS = 5;
/** How often a peer may report that it is still building its sketch. Each report takes 20 s. */
const MAX_READINGS = 30;
/** Added to each request for more cells, because 50 % more of a few cells would hardly help. */
const MORE_CELLS = 8;

export class PeerComparison {
  readonly traffic: Traffic = { bytes: 0, roundTrips: 0 };
  readonly #parts: ComparisonParts;
  readonly #signal: AbortSignal;
  /** Called with the size of each request and its response, to enforce the rate limit. */
  readonly #pause: (bytes: number) => Promise<void>;

  constructor(
    parts: ComparisonParts,
    signal: AbortSignal,
    pause: (bytes: number) => Promise<void>,
  ) {
    this.#parts = parts;
    this.#signal = signal;
    this.#pause = pause;
  }

  /** Undefined if more keys differ than a sketch can decode. `ranges` then finds them. */
  async suspects(): Promise<Suspects | undefined> {
    const { sketches } = this.#parts;
    let sendsPlan = false;
    let readings = 0;
    for (let attempt = 0; attempt < MAX_ATTEMPTS;) {
      const shared = this.#shared();
      const snapshot = await sketches.snapshot(shared, Number.POSITIVE_INFINITY, this.#signal);
      if (snapshot === undefined) continue;
      const { planId, sketch: own } = snapshot;
      const plan = sendsPlan ? { plan: encodePlan(sketches.plan) } : {};
      const summary = summaryOf(planId, own);
      const response = await this.#request({ type: 'compare', summary, ...plan });
      if (response.isReading === true) {
        this.#checkReadings(++readings);
        continue;
      }
      attempt++;
      if (response.plan !== undefined) {
        sketches.agreeOn(decodePlan(response.plan));
        sendsPlan = true;
        continue;
      }
      // The peer's namespaces are unknown until its first response.
      if (this.#shared().join() !== shared.join()) continue;
      if (response.isEqual === true) return { names: [], hashes: [] };
      this.#checkCopied(response.header);
      const found = await this.#decode(snapshot, response);
      if (found !== 'changed') return found;
    }
    throw this.#changed();
  }

  /** Fetches these keys from the other site, and returns both sides of each. */
  async fetchKeys(
    { hashes, names, planId }: Suspects,
    isWhole = false,
  ): Promise<readonly ComparedKey[]> {
    const { site } = this.#parts;
    const writer = new ByteWriter(new Uint8Array(hashes.length * 8));
    for (const hash of hashes) writer.u64(hash);
    const grouped = site.metadata.namespaces.flatMap((namespace) => {
      const keys = names.filter((each) => each.namespace === namespace).map(({ key }) => key);
      return keys.length === 0 ? [] : [[namespace, keys] as const];
    });
    const request: FindRequest = {
      type: 'find',
      hashes: writer.block(),
      ...(hashes.length === 0 || planId === undefined ? {} : { planId }),
      ...(grouped.length === 0 ? {} : { names: grouped }),
      ...(isWhole ? { isWhole } : {}),
    };
    const { found, header } = await this.#request(request);
    if (found === undefined) throw this.#changed();
    return comparedKeys(this.#parts, header, found, names);
  }

  /**
   * Scans all keys like an initial copy, about a thousand in each round trip, and yields both sides
   * of the runs whose digests differ.
   */
  async *ranges(): AsyncGenerator<readonly ComparedKey[], void, undefined> {
    const { peer, site } = this.#parts;
    for (const namespace of this.#shared()) {
      for (let afterKey: string | undefined = ''; afterKey !== undefined;) {
        const scan: Scan = { namespace, afterKey };
        const digests = digestsAfter(site.log, scan);
        const response = await this.#request({ type: 'range', ...scan, digests });
        const { found, same, header, upTo } = response;
        if (found === undefined) throw this.#changed();
        if (same === undefined || (upTo !== undefined && upTo <= afterKey)) {
          throw frameError(`${peer.site} did not return the requested range`);
        }
        yield comparedKeys(this.#parts, header, found, localKeysIn(site, scan, response));
        afterKey = upTo;
      }
    }
  }

  #checkReadings(readings: number): void {
    if (readings < MAX_READINGS) return;
    const message = `${this.#parts.peer.site} is still reading its keys: check again later`;
    throw new CoxswainError('ERR_CONDITION', message, { retryable: true });
  }

  #changed(): CoxswainError {
    const { site } = this.#parts.peer;
    const message = `${site} has changed its sketch plan, or another member responded: check again`;
    return new CoxswainError('ERR_CONDITION', message, { retryable: true });
  }

  #shared(): readonly string[] {
    const { peer, site } = this.#parts;
    return site.metadata.sharedOf(peer.header?.namespaces ?? site.metadata.namespaces);
  }

  /** Returns `changed` if the peer no longer has the sketch that the first cells came from. */
  async #decode(
    { planId, sketch: own }: SketchSnapshot,
    first: SyncResponse,
  ): Promise<Suspects | 'changed' | undefined> {
    if (first.cells === undefined || first.sketch === undefined) return 'changed';
    let cells = this.#checkedCells(first.cells, 1, own.size);
    for (;;) {
      const decoded = RatelessSketch.decode(own, cells);
      if (decoded.ok) return this.#named(decoded, planId);
      const from = cells.length / CELL_BYTES;
      if (from === own.size) return this.#tooMany(first.header, own.size);
      const to = Math.min(own.size, Math.ceil(from * 1.5) + MORE_CELLS);
      const next = await this.#request({ type: 'cells', sketch: first.sketch, from, to });
      // Each member numbers its own sketches, so another one may have a sketch with the same id.
      if (next.cells === undefined || next.header.runId !== first.header.runId) return 'changed';
      cells = joinBytes([cells, this.#checkedCells(next.cells, to - from, to - from)]);
    }
  }

  #checkedCells(cells: Uint8Array, min: number, max: number): Uint8Array {
    const count = cells.length / CELL_BYTES;
    if (Number.isInteger(count) && count >= min && count <= max) return cells;
    const sent = `${this.#parts.peer.site} has sent ${cells.length} bytes of cells`;
    throw frameError(`${sent}; accepted: ${min} to ${max} cells, each ${CELL_BYTES} bytes long`);
  }

  /**
   * During an initial copy, missing keys cannot be distinguished from keys in flight. Replication
   * may be one-way, so one site may have no checkpoint at all.
   */
  #checkCopied({ checkpoint }: SiteHeader): void {
    const { peer, site } = this.#parts;
    const checkpoints = [site.checkpointIn(peer).checkpoint, checkpoint].filter(
      (each) => each !== undefined,
    );
    if (checkpoints.length > 0 && checkpoints.every(({ scan }) => scan === undefined)) return;
    const message = `${peer.site} and ${site.name} have not copied all keys from each other yet`;
    throw new CoxswainError('ERR_CONDITION', message, { retryable: true });
  }

  /** A large replication lag looks like many differences. */
  #tooMany(header: SiteHeader, size: number): undefined {
    const { peer, site } = this.#parts;
    const lag = lagBetween(this.#parts, header);
    if (lag < size / 4) return undefined;
    const message = `${lag} changes are in flight between ${site.name} and ${peer.site}`;
    throw new CoxswainError('ERR_CONDITION', `${message}: compare later`, { retryable: true });
  }

  async #named(
    { changed, localOnly, remoteOnly }: SketchDifference & { readonly ok: true },
    planId: number,
  ): Promise<Suspects | 'changed'> {
    const { sketches } = this.#parts;
    // The sketches may have been reset since the snapshot, and would then lack keys.
    await sketches.catchUp(this.#shared(), Number.POSITIVE_INFINITY, this.#signal);
    if (planId !== sketches.planId) return 'changed';
    // A key that has disappeared since then has changed, and the next check will cover it.
    const names = localOnly.flatMap((key) => sketches.nameOf(key) ?? []);
    return { names, hashes: [...changed, ...remoteOnly], planId };
  }

  async #request(request: CompareRequest): Promise<SyncResponse> {
    const { peer, send } = this.#parts;
    const { bytes, roundTrips } = this.traffic;
    try {
      return await send(request, this.traffic, this.#signal);
    } catch (error) {
      const { code } = error as Partial<CoxswainError>;
      const isOlder = code === 'ERR_VERSION_UNSUPPORTED' && this.traffic.roundTrips === roundTrips;
      if (!isOlder) throw error;
      const message = `${peer.site} runs a release that cannot compare keys: upgrade that site`;
      throw new CoxswainError(code, message, { cause: error });
    } finally {
      await this.#pause(this.traffic.bytes - bytes);
      this.#signal.throwIfAborted();
    }
  }
}

function summaryOf(planId: number, sketch: RatelessSketch): Uint8Array {
  const writer = new ByteWriter(new Uint8Array(PLAN_ID_BYTES + SUMMARY_BYTES));
  writer.u32(planId);
  writer.bytes(sketch.summary());
  return writer.block();
}
