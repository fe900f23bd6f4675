// A conflict: two versions of one key, neither of which can simply replace the other.
import type { Version } from '../versions/index.ts';

/** The kind of a conflict. */
export type ConflictType =
  /**
   * One version knows the other, but `ConflictDetectorOptions.forbids` does not let it win, or it
   * may have lost fields of the other at a site that does not merge by per-field versions.
   */
  | 'versionConflict'
  /** One write has two contents: one of them is damaged, or two copies of a site are running. */
  | 'contentConflict'
  /** Neither writer had seen the other's version. */
  | 'concurrentModification';

/** `V` is the type of the decoded value. */
export interface Conflict<V> {
  /** Is the same for the same two writes, at whichever site and however often they are compared. */
  readonly id: string;
  readonly type: ConflictType;
  readonly namespace: string;
  readonly key: string;
  /** The sender's version, whether it was pushed or pulled. */
  readonly source: Version<V>;
  /** The receiver's version. */
  readonly target: Version<V>;
  /**
   * The common ancestor: the newest version that both know, if it is still stored here. It shows
   * which side has changed what. If both sides have merged the same versions, each on its own, it
   * is a merge of these.
   */
  readonly base?: Version<V> | undefined;
  /**
   * True if both sides were made from `base` itself. Otherwise `base` is missing, is older than
   * their last common version, or is a merge that no site has stored. Only an exact base gives the
   * right result in arithmetic such as `source + target - base`.
   */
  readonly isBaseExact?: boolean | undefined;
  /** Set when a merge asks about a part of the value: the keys that lead to that part. */
  readonly path?: readonly string[];
}
