// Compares the keys of this site with those of one peer. Sketches tell which keys may differ, and
// then both sites say what they have and know of these, because some differences are on their way.
// If the sketches do not decode, the sites compare digests of all their keys, range by range.
import { CoxswainError } from '../../errors.ts';
import { ByteWriter, frameError, joinBytes } from '../../lib/bytes.ts';
import {
  CELL_BYTES,
  RatelessSketch,
  type SketchDifference,
  SUMMARY_BYTES,
} from '../../reconcile/index.ts';
import type { Tally } from '../engine/client/sync-client.ts';
import type { TakenSketch } from '../engine/site/sketches.ts';
import type { ComparisonParts } from '../engine/sync-engine.ts';
import {
  type CompareRequest,
  decodePlan,
  digestsBehind,
  encodePlan,
  type Find,
  type Scan,
  type SiteHeader,
  type SyncResponse,
} from '../stream/index.ts';
import {
  type ComparedKey,
  comparedKeys,
  type KeyName,
  lagBetween,
  ownKeysIn,
} from './compared-keys.ts';

export type { ComparedKey };

/** Keys that may differ. Only the other site knows the names of those in `hashes`. */
export interface Suspects {
  readonly names: readonly KeyName[];
  readonly hashes: readonly bigint[];
  /** By which the hashes were made. */
  readonly planId?: number;
}

/** How often to begin again because something has changed between two questions. */
const MAX_ATTEMPTS = 5;
/** How often a peer may answer that it still reads its keys, which it does after 20 s each. */
const MAX_READINGS = 30;
/** Half as many cells again would hardly help where there were only a few. */
const MORE_CELLS = 8;
const PLAN_ID_BYTES = 4;

export class Comparison {
  readonly tally: Tally = { bytes: 0, roundTrips: 0 };
  readonly #parts: ComparisonParts;
  readonly #signal: AbortSignal;
  /** Is called with the bytes of each question and its answer, to keep within a rate. */
  readonly #pause: (bytes: number) => Promise<void>;

  constructor(
    parts: ComparisonParts,
    signal: AbortSignal,
    pause: (bytes: number) => Promise<void> = async () => undefined,
  ) {
    this.#parts = parts;
    this.#signal = signal;
    this.#pause = pause;
  }

  /** Undefined if more keys differ than a sketch can tell. Then `ranges` finds them. */
  async suspects(): Promise<Suspects | undefined> {
    const { sketches } = this.#parts;
    let sendsPlan = false;
    let readings = 0;
    for (let attempt = 0; attempt < MAX_ATTEMPTS; ) {
      const shared = this.#shared();
      const taken = await sketches.take(shared, Number.POSITIVE_INFINITY, this.#signal);
      if (taken === undefined) continue;
      const { planId, sketch: own } = taken;
      const plan = sendsPlan ? { plan: encodePlan(sketches.plan) } : {};
      const summary = summaryOf(planId, own);
      const answer = await this.#ask({ type: 'compare', summary, ...plan });
      if (answer.isReading === true) {
        this.#checkReadings(++readings);
        continue;
      }
      attempt++;
      if (answer.plan !== undefined) {
        sketches.agreeOn(decodePlan(answer.plan));
        sendsPlan = true;
        continue;
      }
      // Before the first answer, nothing tells which namespaces the other site has.
      if (this.#shared().join() !== shared.join()) continue;
      if (answer.isEqual === true) return { names: [], hashes: [] };
      this.#checkCopied(answer.standing);
      const found = await this.#decode(taken, answer);
      if (found !== 'changed') return found;
    }
    throw this.#changed();
  }

  /** Asks the other site for these keys, and returns both sides of each. */
  async look(
    { hashes, names, planId }: Suspects,
    isWhole = false,
  ): Promise<readonly ComparedKey[]> {
    const { site } = this.#parts;
    const writer = new ByteWriter(new Uint8Array(hashes.length * 8));
    for (const hash of hashes) writer.u64(hash);
    const grouped = site.books.namespaces.flatMap((namespace) => {
      const keys = names.filter((each) => each.namespace === namespace).map(({ key }) => key);
      return keys.length === 0 ? [] : [[namespace, keys] as const];
    });
    const question: Find = {
      type: 'find',
      hashes: writer.block(),
      ...(hashes.length === 0 || planId === undefined ? {} : { planId }),
      ...(grouped.length === 0 ? {} : { names: grouped }),
      ...(isWhole ? { isWhole } : {}),
    };
    const { found, standing } = await this.#ask(question);
    if (found === undefined) throw this.#changed();
    return comparedKeys(this.#parts, standing, found, names);
  }

  /**
   * Walks through all keys as a first copy does, about a thousand in each round trip, and yields
   * both sides of the runs whose digests differ.
   */
  async *ranges(): AsyncGenerator<readonly ComparedKey[], void, undefined> {
    const { peer, site } = this.#parts;
    for (const namespace of this.#shared()) {
      for (let behind: string | undefined = ''; behind !== undefined; ) {
        const scan: Scan = { namespace, behind };
        const digests = digestsBehind(site.log, scan);
        const answer = await this.#ask({ type: 'range', ...scan, digests });
        const { found, same, standing, upTo } = answer;
        if (found === undefined) throw this.#changed();
        if (same === undefined || (upTo !== undefined && upTo <= behind)) {
          throw frameError(`${peer.site} has not answered with the range that was asked for`);
        }
        yield comparedKeys(this.#parts, standing, found, ownKeysIn(site, scan, answer));
        behind = upTo;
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
    const message = `${site} has changed how it compares, or another member answered: check again`;
    return new CoxswainError('ERR_CONDITION', message, { retryable: true });
  }

  #shared(): readonly string[] {
    const { peer, site } = this.#parts;
    return site.books.sharedOf(peer.standing?.namespaces ?? site.books.namespaces);
  }

  /** `changed`: the other side no longer has the sketch from which the first cells were. */
  async #decode(
    { planId, sketch: own }: TakenSketch,
    first: SyncResponse,
  ): Promise<Suspects | 'changed' | undefined> {
    if (first.cells === undefined || first.sketch === undefined) return 'changed';
    let cells = this.#checkedCells(first.cells, 1, own.size);
    for (;;) {
      const decoded = RatelessSketch.decode(own, cells);
      if (decoded.ok) return this.#named(decoded, planId);
      const from = cells.length / CELL_BYTES;
      if (from === own.size) return this.#tooMany(first.standing, own.size);
      const to = Math.min(own.size, Math.ceil(from * 1.5) + MORE_CELLS);
      const next = await this.#ask({ type: 'cells', sketch: first.sketch, from, to });
      // Each member numbers its own sketches, so another one may have a sketch with the same id.
      if (next.cells === undefined || next.standing.run !== first.standing.run) return 'changed';
      cells = joinBytes([cells, this.#checkedCells(next.cells, to - from, to - from)]);
    }
  }

  #checkedCells(cells: Uint8Array, least: number, most: number): Uint8Array {
    const count = cells.length / CELL_BYTES;
    if (Number.isInteger(count) && count >= least && count <= most) return cells;
    const sent = `${this.#parts.peer.site} has sent ${cells.length} bytes of cells`;
    throw frameError(`${sent}; accepted: ${least} to ${most} cells, each ${CELL_BYTES} bytes long`);
  }

  /**
   * During a first copy, nothing tells what is missing from what is on its way. One of the sites
   * may never take anything from the other.
   */
  #checkCopied({ held }: SiteHeader): void {
    const { peer, site } = this.#parts;
    const places = [site.placeIn(peer).place, held].filter((place) => place !== undefined);
    if (places.length > 0 && places.every(({ scan }) => scan === undefined)) return;
    const message = `${peer.site} and ${site.name} have not copied all keys from each other yet`;
    throw new CoxswainError('ERR_CONDITION', message, { retryable: true });
  }

  /** Many changes that are on their way look like many differences. */
  #tooMany(standing: SiteHeader, size: number): undefined {
    const { peer, site } = this.#parts;
    const lag = lagBetween(this.#parts, standing);
    if (lag < size / 4) return undefined;
    const message = `${lag} changes are on their way between ${site.name} and ${peer.site}`;
    throw new CoxswainError('ERR_CONDITION', `${message}: compare later`, { retryable: true });
  }

  async #named(
    { changed, localOnly, remoteOnly }: SketchDifference & { readonly ok: true },
    planId: number,
  ): Promise<Suspects | 'changed'> {
    const { sketches } = this.#parts;
    // The sketches may have begun again since they were taken, and would then lack names.
    await sketches.catchUp(this.#shared(), Number.POSITIVE_INFINITY, this.#signal);
    if (planId !== sketches.planId) return 'changed';
    // A key that is gone since then has changed, and the next comparison looks at it.
    const names = localOnly.flatMap((key) => sketches.nameOf(key) ?? []);
    return { names, hashes: [...changed, ...remoteOnly], planId };
  }

  async #ask(question: CompareRequest): Promise<SyncResponse> {
    const { ask, peer } = this.#parts;
    const { bytes, roundTrips } = this.tally;
    try {
      return await ask(question, this.tally, this.#signal);
    } catch (error) {
      const { code } = error as Partial<CoxswainError>;
      const isOlder = code === 'ERR_VERSION_UNSUPPORTED' && this.tally.roundTrips === roundTrips;
      if (!isOlder) throw error;
      const message = `${peer.site} runs a release that cannot compare keys: upgrade that site`;
      throw new CoxswainError(code, message, { cause: error });
    } finally {
      await this.#pause(this.tally.bytes - bytes);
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
