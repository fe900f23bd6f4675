// The interface between a sync engine and a receiver. The engine applies whole transactions from
// another site in one command, so planning the writes and proposing them are separate steps.
import type { ListRules } from '../../conflicts/internal.ts';
import type { Condition, Write } from '../../kv/index.ts';
import type { Vector, Version } from '../../versions/index.ts';
import type { WorkPause } from '../common/work-slices.ts';
import type { MarksCache } from './marks-cache.ts';

/** The outcome of a received version. */
export type Reception =
  /** This site already had it, or a newer one. */
  | { readonly type: 'known' }
  /** It became the current version of the key. */
  | { readonly type: 'taken' }
  /** There was a conflict. `id` is its id in the `ConflictStore`. */
  | { readonly type: 'resolved' | 'open'; readonly id: string };

/**
 * The decisions about a batch of versions. To carry them out, propose all writes and conditions in
 * one command. It is refused with ERR_CONDITION if one of the keys or conflicts has changed since.
 */
export interface VersionPlan {
  /**
   * Each key occurs once. Empty if this site already knows every version. A decision about a
   * conflict has its own author and labels, which machine version 3 introduced.
   */
  readonly writes: readonly Write[];
  readonly conditions: readonly Condition[];
  /** One for each version, in order. They take effect once the plan is written. */
  readonly receptions: readonly Reception[];
  /** The ids of open conflicts to `renew` once the plan is written. */
  readonly open: readonly string[];
}

/** The signature of the default resolver, for which a sync engine adds field marks to versions. */
export const DEFAULT_RESOLVER = '(default)';

/** What the sending and the receiving side of one engine have in common. @internal */
export interface SharedWork {
  readonly pause: WorkPause;
  readonly cache?: MarksCache | undefined;
}

/** Plans the writes for versions from other sites. `VersionReceiver` implements it. */
export interface VersionPlanner {
  /** The namespace of all keys. */
  readonly namespace: string;
  /** Describes how it resolves conflicts. Peers warn if theirs differs. Default: unknown. */
  readonly resolverSignature?: string;
  /** Set if it has the default merge, with lists that are merged item by item. @internal */
  readonly lists?: ListRules | undefined;
  /** Plans the records of the conflicts that other sites have decided. @internal */
  readonly losers?: VersionPlanner;
  /** A sync engine calls it before the first plan. @internal */
  share?(work: SharedWork): void;
  /**
   * Plans the writes for versions from another site, and writes nothing. Each key may occur once.
   * `known` has the writes whose tombstones may be purged. If it covers a version whose key does
   * not exist here, the key was deleted, and the version is ignored.
   */
  plan(versions: readonly Version[], known: Vector): Promise<VersionPlan>;
  /**
   * Call it after each plan that was written. Re-evaluates open conflicts against their keys, whose
   * new versions may have resolved them, and evicts records that exceed their bound.
   */
  renew(ids: readonly string[]): Promise<void>;
  /**
   * Evicts resolved conflicts. Call it when a plan was refused with ERR_QUEUE_FULL, and
   * plan again. False if nothing could be removed.
   */
  makeRoom(): Promise<boolean>;
}
