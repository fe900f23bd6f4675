// What a comparison of two sites has found, key by key.
import type { Version } from '../../versions/index.ts';
import type { NamespaceGap } from '../engine/index.ts';
import { type Deletion, judgeKey, type KeyView, wasDeleted } from '../stream/index.ts';
import type { ComparedKey } from './compared-keys.ts';

/** A version without its content, its labels and its reason. */
export type VersionSummary = Omit<Version, 'content' | 'labels' | 'reason'>;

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
   * Whether the site that lacks the key has deleted it. `no`: it never had it. `unknown`: it had
   * it, and has no trace of it any more. Then it was deleted long ago, or is lost.
   */
  readonly wasDeleted: 'yes' | 'no' | 'unknown';
}

export interface ConsistencyReport extends NamespaceGap {
  /** The other site. */
  readonly site: string;
  /**
   * True if both sites replicate the same namespaces and no key differs, apart from changes that
   * are on their way.
   */
  readonly equal: boolean;
  /** Keys that only the other site has. */
  readonly missing: readonly AbsentKey[];
  /** Keys of which the two sites have different versions. */
  readonly mismatch: readonly KeyDifference[];
  /** Keys that only this site has. */
  readonly extra: readonly AbsentKey[];
  /**
   * True if more than `maxInconsistencies` keys differ. The lists are not complete then. So many
   * differences have another cause than single lost writes: find it first.
   */
  readonly isTruncated: boolean;
  /** The number of keys of this site that were written. */
  readonly repaired: number;
  /** What the check has sent and received. */
  readonly bytes: number;
  readonly roundTrips: number;
}

export class ReportBuilder {
  isTruncated = false;
  readonly #site: string;
  readonly #most: number;
  readonly #missing: AbsentKey[] = [];
  readonly #mismatch: KeyDifference[] = [];
  readonly #extra: AbsentKey[] = [];

  constructor(site: string, most: number) {
    this.#site = site;
    this.#most = most;
  }

  get #count(): number {
    return this.#missing.length + this.#mismatch.length + this.#extra.length;
  }

  add(keys: readonly ComparedKey[]): void {
    for (const compared of keys) {
      const { here, there } = compared;
      const judgement = judgeKey(here, there);
      if (judgement === 'same') continue;
      if (this.#count === this.#most) {
        this.isTruncated = true;
        return;
      }
      const { key, namespace } = compared;
      const found = { namespace, key, here: summaryOf(here), there: summaryOf(there) };
      if (judgement === 'mismatch') this.#mismatch.push(found);
      if (judgement === 'missing') this.#missing.push({ ...found, ...deletion(here, there) });
      if (judgement === 'extra') this.#extra.push({ ...found, ...deletion(there, here) });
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
      equal: this.#count === 0 && !this.isTruncated && unshared === 0,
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
