// The leader's side of a comparison: the digests that members have reported, and whether they
// agree.
import type { MemberId } from '../../contracts/index.ts';
import { type DigestAt, MAX_DIGESTS } from '../../formats/index.ts';
import type { Configuration } from '../../raft/index.ts';
import { membersOf, voteResult } from '../../raft/index.ts';

/**
 * `pending`: too few members have reported. `equal`: a majority has this digest and nobody reported
 * another one; with `isWhole` all voters have reported.
 */
export type DigestVerdict =
  | { readonly type: 'pending' }
  | { readonly type: 'equal'; readonly digest: string; readonly isWhole: boolean }
  | {
      readonly type: 'unequal';
      /** The digest of a majority; undefined when no majority agrees. */
      readonly digest: string | undefined;
      readonly odd: readonly MemberId[];
    };

/** The latest digests of each member. */
export class DigestReports {
  readonly #told = new Map<MemberId, ReadonlyMap<number, string>>();
  /** No digest has a higher index. */
  #highest = 0;

  add(from: MemberId, digests: readonly DigestAt[]): void {
    const latest = digests.slice(-MAX_DIGESTS);
    this.#told.set(from, new Map(latest.map(({ digest, index }) => [index, digest])));
    this.#highest = Math.max(this.#highest, ...latest.map(({ index }) => index));
  }

  clear(): void {
    this.#told.clear();
  }

  /** The digests at `index`, by member. */
  at(index: number): Readonly<Record<MemberId, string>> {
    const digests: [MemberId, string][] = [];
    for (const [id, told] of this.#told) {
      const digest = told.get(index);
      if (digest !== undefined) digests.push([id, digest]);
    }
    return Object.fromEntries(digests);
  }

  /** Indexes above `index` with at least one digest, ascending. */
  above(index: number): readonly number[] {
    // A leader asks after each batch of entries, and there is seldom a new digest.
    if (this.#highest <= index) return [];
    const all = new Set([...this.#told.values()].flatMap((each) => [...each.keys()]));
    return [...all].filter((each) => each > index).sort((a, b) => a - b);
  }

  find(config: Configuration, index: number): DigestVerdict {
    const digests = new Map<MemberId, string>();
    for (const id of membersOf(config)) {
      const digest = this.#told.get(id)?.get(index);
      if (digest !== undefined) digests.set(id, digest);
    }
    return compareDigests(config, digests);
  }
}

/** Only voters count for the majority, but a learner can differ from it like any other member. */
export function compareDigests(
  config: Configuration,
  digests: ReadonlyMap<MemberId, string>,
): DigestVerdict {
  const hasTold = (id: MemberId) => digests.has(id);
  const isWhole = config.voters.every(hasTold) && config.outgoing.every(hasTold);
  for (const digest of new Set(digests.values())) {
    const isSame = (id: MemberId) => (hasTold(id) ? digests.get(id) === digest : undefined);
    if (voteResult(config, isSame) !== 'won') continue;
    const odd = [...digests].flatMap(([id, each]) => (each === digest ? [] : [id]));
    return odd.length > 0 ? { type: 'unequal', digest, odd } : { type: 'equal', digest, isWhole };
  }
  return isWhole ? { type: 'unequal', digest: undefined, odd: [] } : { type: 'pending' };
}
