// The report of a consistency check: the keys that differ between two sites.
import type { Version } from '../../versions/index.ts';
import type { NamespaceGap } from '../peers/namespace-gap.ts';
import { classifyKey, type Deletion, type KeyView, wasDeleted } from '../protocol/index.ts';
import type { ComparedKey } from './compared-keys.ts';

/** A version without its content, its labels and its reason. */
export type VersionSummary = Omit<Version, 'content' | 'labels' | 'reason'>;

/** A key that differs between two sites. */
export interface KeyDifference {
  readonly namespace: string;
  readonly key: string;
  /** The latest version at this site. Undefined if it has no trace of the key. */
  readonly here: VersionSummary | undefined;
  readonly there: VersionSummary | undefined;
}

/** A key that only one of the two sites has. */
export interface AbsentKey extends KeyDifference {
  /**
   * Whether the site that lacks the key has deleted it. `no`: it never had the key. `unknown`: it
   * had the key but has no trace of it now, so the key was deleted long ago or is lost.
   */
  readonly wasDeleted: 'yes' | 'no' | 'unknown';
}

/** The result of a consistency check with one peer. */
export interface ConsistencyReport extends NamespaceGap {
  /** The other site. */
  readonly site: string;
  /**
   * True if both sites replicate the same namespaces and no key differs, apart from changes in
   * flight.
   */
  readonly equal: boolean;
  /** Keys that only the other site has. */
  readonly missing: readonly AbsentKey[];
  /** Keys that have different versions at the two sites. */
  readonly mismatch: readonly KeyDifference[];
  /** Keys that only this site has. */
  readonly extra: readonly AbsentKey[];
  /**
   * True if more than `maxInconsistencies` keys differ, in which case the lists are incomplete. So
   * many differences are not caused by individual lost writes: find the cause first.
   */
  readonly isTruncated: boolean;
  /** The number of keys that were repaired at this site. */
  readonly repaired: number;
  /** The number of bytes that the check sent and received. */
  readonly bytes: number;
  readonly roundTrips: number;
}

export class ReportBuilder {
  isTruncated = false;
  readonly #site: string;
  readonly #max: number;
  readonly #missing: AbsentKey[] = [];
  readonly #mismatch: KeyDifference[] = [];
  readonly #extra: AbsentKey[] = [];

  constructor(site: string, max: number) {
    this.#site = site;
    this.#max = max;
  }

  get #count(): number {
    return this.#missing.length + this.#mismatch.length + this.#extra.length;
  }

  add(keys: readonly ComparedKey[]): void {
    for (const compared of keys) {
      const { here, there } = compared;
      const classification = classifyKey(here, there);
      if (classification === 'same') continue;
      if (this.#count === this.#max) {
        this.isTruncated = true;
        return;
      }
      const { key, namespace } = compared;
      const found = { namespace, key, here: summaryOf(here), there: summaryOf(there) };
      if (classification === 'mismatch') this.#mismatch.push(found);
      if (classification === 'missing') this.#missing.push({ ...found, ...deletion(here, there) });
      if (classification === 'extra') this.#extra.push({ ...found, ...deletion(there, here) });
    }
  }

  keys(): readonly KeyDifference[] {
    return [...this.#missing, ...this.#mismatch, ...this.#extra];
  }

  report(
    about: Pick<ConsistencyReport, 'bytes' | 'repaired' | 'roundTrips'>,
    gap: NamespaceGap,
  ): ConsistencyReport {
    const unshared = gap.namespacesOnlyHere.length + gap.namespacesOnlyThere.length;
    return {
      site: this.#site,
      equal: this.#count === 0 && unshared === 0,
      missing: this.#missing,
      mismatch: this.#mismatch,
      extra: this.#extra,
      ...gap,
      isTruncated: this.isTruncated,
      ...about,
    };
  }
}

function deletion(lacks: KeyView, has: KeyView): { readonly wasDeleted: Deletion } {
  return { wasDeleted: has.version === undefined ? 'unknown' : wasDeleted(lacks, has.version) };
}

function summaryOf({ version }: KeyView): VersionSummary | undefined {
  if (version === undefined) return undefined;
  const { content: _content, labels: _labels, reason: _reason, ...summary } = version;
  return summary;
}
