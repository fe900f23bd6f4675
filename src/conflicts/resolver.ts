// A resolver decides what becomes of a conflict. The caller carries the decision out, and limits
// how long the resolver may take.
import type { Conflict } from './conflict.ts';

/** The decision of a `ConflictResolver`. */
export type Resolution<V> =
  /** The received version wins. */
  | { readonly type: 'source' }
  /** The version at this site wins. */
  | { readonly type: 'target' }
  /** A new version replaces both. A value of undefined deletes the key. */
  | { readonly type: 'merged'; readonly value: V | undefined }
  /** Both versions stay, under two keys: see `keepBoth`. */
  | { readonly type: 'both' }
  /** The conflict stays open, for somebody to decide later. */
  | { readonly type: 'deferred'; readonly reason: string }
  /** This resolver cannot decide it. `chain` asks its next resolver. */
  | { readonly type: 'passed'; readonly reason: string };

/** The reason with which a resolver passes if it needs a common ancestor. @internal */
export const NO_BASE = 'no-base';

/** Makes the same decision at every site, without waiting, so every site can run it on its own. */
export interface DeterministicResolver<V> {
  readonly name: string;
  /** The name with the options. Sites compare it, and warn if it differs. Default: `name`. */
  readonly signature?: string;
  readonly deterministic: true;
  resolve(conflict: Conflict<V>): Resolution<V>;
}

/**
 * May ask people or services, read a clock or draw numbers. One site runs it and sends its decision
 * to the others.
 */
export interface NondeterministicResolver<V> {
  readonly name: string;
  /** The name with the options. Sites compare it, and warn if it differs. Default: `name`. */
  readonly signature?: string;
  readonly deterministic: false;
  resolve(conflict: Conflict<V>): Resolution<V> | PromiseLike<Resolution<V>>;
}

/**
 * Decides the outcome of a conflict between two versions of a key. `resolvers` has those that ship
 * with the library, and `resolverSuite` from `coxswain/testkit` checks your own.
 *
 * `resolve` must answer every conflict, including one with a deleted side or without a base, and
 * must not change that conflict. It must not merge two equal contents into another value, unless
 * `isBaseExact` is true: a counter then adds up both changes.
 *
 * ```ts
 * import type { ConflictResolver } from 'coxswain/conflicts';
 *
 * export const largest: ConflictResolver<number> = {
 *   name: 'largest',
 *   deterministic: true,
 *   resolve: ({ source, target }) => ({
 *     type: 'merged',
 *     value: Math.max(source.content ?? 0, target.content ?? 0),
 *   }),
 * };
 * ```
 *
 * @category Building blocks
 */
export type ConflictResolver<V> = DeterministicResolver<V> | NondeterministicResolver<V>;
