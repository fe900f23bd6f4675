// Compares the keys of this site with those of one peer. Sketches tell which keys may differ, and
// then both sites say what they have and know of these, because some differences are on their way.
import { CoxswainError } from '../../errors.ts';
import { ByteWriter, joinBytes } from '../../lib/bytes.ts';
import {
  CELL_BYTES,
  RatelessSketch,
  type SketchDifference,
  SUMMARY_BYTES,
} from '../../reconcile/index.ts';
import { readVersions } from '../../versions/index.ts';
import {
  type Answer,
  type Comparing,
  decodePlan,
  encodePlan,
  type Find,
  type KeyView,
  type Reach,
  revisionAfter,
  type Standing,
} from '../stream/index.ts';
import type { Tally } from './caller.ts';
import type { OwnSite } from './own-site.ts';
import type { Peer } from './peer.ts';
import type { Sketches, TakenSketch } from './sketches.ts';

export interface ComparisonParts {
  readonly site: OwnSite;
  readonly sketches: Sketches;
  readonly peer: Peer;
  readonly ask: (question: Comparing, tally: Tally, signal: AbortSignal) => Promise<Answer>;
}

/** A key as both sites have it. */
export interface ComparedKey {
  readonly namespace: string;
  readonly key: string;
  readonly here: KeyView;
  readonly there: KeyView;
}

export interface KeyName {
  readonly namespace: string;
  readonly key: string;
}

/** Keys that may differ. Only the other site knows the names of those in `hashes`. */
export interface Suspects {
  readonly names: readonly KeyName[];
  readonly hashes: readonly bigint[];
  /** By which the hashes were made. */
  readonly planId?: number;
}

/** How often to begin again because something has changed between two questions. */
const MAX_ATTEMPTS = 5;
/** Half as many cells again would hardly help where there were only a few. */
const MORE_CELLS = 8;
const PLAN_ID_BYTES = 4;

export class Comparison {
  readonly tally: Tally = { bytes: 0, roundTrips: 0 };
  readonly #parts: ComparisonParts;
  readonly #signal: AbortSignal;
  /** Is called after each answer, to keep within a rate. */
  readonly #pause: (tally: Tally) => Promise<void>;

  constructor(
    parts: ComparisonParts,
    signal: AbortSignal,
    pause: (tally: Tally) => Promise<void> = async () => undefined,
  ) {
    this.#parts = parts;
    this.#signal = signal;
    this.#pause = pause;
  }

  /** Undefined if more keys differ than a sketch can tell. */
  async suspects(): Promise<Suspects | undefined> {
    const { sketches } = this.#parts;
    let sendsPlan = false;
    for (let attempt = 0; attempt < MAX_ATTEMPTS; ) {
      const shared = this.#shared();
      const taken = await sketches.take(shared, Number.POSITIVE_INFINITY, this.#signal);
      if (taken === undefined) continue;
      const { planId, sketch: own } = taken;
      const plan = sendsPlan ? { plan: encodePlan(sketches.plan) } : {};
      const summary = summaryOf(planId, own);
      const answer = await this.#ask({ type: 'compare', summary, ...plan });
      if (answer.isReading === true) continue;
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
    const { peer, site } = this.#parts;
    const writer = new ByteWriter(new Uint8Array(hashes.length * 8));
    for (const hash of hashes) writer.u64(hash);
    const grouped = site.books.namespaces.flatMap((namespace) => {
      const keys = names.filter((each) => each.namespace === namespace).map(({ key }) => key);
      return keys.length === 0 ? [] : [[namespace, keys] as const];
    });
    const question: Find = {
      ...{ type: 'find', hashes: writer.block() },
      ...(hashes.length === 0 || planId === undefined ? {} : { planId }),
      ...(grouped.length === 0 ? {} : { names: grouped }),
      ...(isWhole ? { isWhole } : {}),
    };
    const { found, standing } = await this.#ask(question);
    if (found === undefined) throw this.#changed();
    // Nothing may be awaited from here on: what this site has and knows must be from one moment.
    const versions = readVersions(found, site.checksum);
    const theirs = new Map(versions.map((version) => [nameOf(version), version]));
    const keys = new Map([...names, ...versions].map((each) => [nameOf(each), each]));
    const [here, there] = [reachHere(site, peer, standing), reachThere(site, standing)];
    return [...keys].map(([name, { key, namespace }]) => ({
      ...{ namespace, key },
      here: { version: site.log.latest(namespace, key), reach: here },
      there: { version: theirs.get(name), reach: there },
    }));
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
    first: Answer,
  ): Promise<Suspects | 'changed' | undefined> {
    let { cells } = first;
    while (cells !== undefined && first.sketch !== undefined) {
      const decoded = RatelessSketch.decode(own, cells);
      // The names of keys are found by the hashes of the present plan.
      if (planId !== this.#parts.sketches.planId) return 'changed';
      if (decoded.ok) return this.#named(decoded, planId);
      const from = cells.length / CELL_BYTES;
      if (from >= own.size) return this.#tooMany(first.standing, own.size);
      const to = Math.min(own.size, Math.ceil(from * 1.5) + MORE_CELLS);
      const next = await this.#ask({ type: 'cells', sketch: first.sketch, from, to });
      cells = next.cells && joinBytes([cells, next.cells]);
    }
    return 'changed';
  }

  /**
   * During a first copy, nothing tells what is missing from what is on its way. One of the sites
   * may never take anything from the other.
   */
  #checkCopied({ held }: Standing): void {
    const { peer, site } = this.#parts;
    const places = [site.placeIn(peer).place, held].filter((place) => place !== undefined);
    if (places.length > 0 && places.every(({ scan }) => scan === undefined)) return;
    const message = `${peer.site} and ${site.name} have not copied all keys from each other yet`;
    throw new CoxswainError('ERR_CONDITION', message, { retryable: true });
  }

  /** Many changes that are on their way look like many differences. */
  #tooMany(standing: Standing, size: number): undefined {
    const { peer, site } = this.#parts;
    const [here, there] = [reachHere(site, peer, standing), reachThere(site, standing)];
    const lag = site.log.revision - there.revision + standing.revision - here.revision;
    if (lag < size / 4) return undefined;
    const message = `${lag} changes are on their way between ${site.name} and ${peer.site}`;
    throw new CoxswainError('ERR_CONDITION', `${message}: compare later`, { retryable: true });
  }

  #named(
    { changed, localOnly, remoteOnly }: SketchDifference & { readonly ok: true },
    planId: number,
  ): Suspects {
    // A key that is gone since then has changed, and the next comparison looks at it.
    const names = localOnly.flatMap((key) => this.#parts.sketches.nameOf(key) ?? []);
    return { names, hashes: [...changed, ...remoteOnly], planId };
  }

  async #ask(question: Comparing): Promise<Answer> {
    const { ask, peer } = this.#parts;
    const before = this.tally.roundTrips;
    try {
      return await ask(question, this.tally, this.#signal);
    } catch (error) {
      const { code } = error as Partial<CoxswainError>;
      const isOlder = code === 'ERR_VERSION_UNSUPPORTED' && this.tally.roundTrips === before;
      if (!isOlder) throw error;
      const message = `${peer.site} runs a release that cannot compare keys: upgrade that site`;
      throw new CoxswainError(code, message, { cause: error });
    } finally {
      await this.#pause(this.tally);
    }
  }
}

function summaryOf(planId: number, sketch: RatelessSketch): Uint8Array {
  const writer = new ByteWriter(new Uint8Array(PLAN_ID_BYTES + SUMMARY_BYTES));
  writer.u32(planId);
  writer.bytes(sketch.summary());
  return writer.block();
}

function reachHere(site: OwnSite, peer: Peer, standing: Standing): Reach {
  const { books } = site;
  const held = site.placeIn(peer).place;
  const isWhole = held?.scan === undefined && held?.cursor.site === standing.site;
  return {
    known: books.isSameSet(standing.namespaces) ? books.known() : {},
    held,
    revision: isWhole ? held.cursor.revision : 0,
  };
}

function reachThere({ books, log }: OwnSite, { held, known, namespaces }: Standing): Reach {
  const revision = held?.scan === undefined ? (revisionAfter(log, held) ?? 0) : 0;
  return { known: books.isSameSet(namespaces) ? known : {}, held, revision };
}

function nameOf({ key, namespace }: KeyName): string {
  return `${namespace}/${key}`;
}
