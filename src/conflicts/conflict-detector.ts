// Tells a conflict from a site that is only behind. It reads no store and keeps no state.
import { checkOptions, FUNCTION } from '../lib/check-arguments.ts';
import {
  compareStamps,
  compareVersions,
  dotText,
  type Order,
  type Stamp,
  type Version,
} from '../versions/index.ts';
import type { Conflict, ConflictType } from './conflict.ts';

/** The options of a `ConflictDetector`. */
export interface ConflictDetectorOptions {
  /**
   * Makes a `versionConflict` of two versions although one of them knows the other, for example
   * because a policy of yours forbids the change. `order` says how `remote` relates to `local`:
   * `ahead` would replace it, and `behind` would be ignored. Default: forbids nothing.
   */
  readonly forbids?: (
    local: Version<unknown>,
    remote: Version<unknown>,
    order: 'ahead' | 'behind',
  ) => boolean;
}

/** Decides whether two versions of a key conflict, by their version vectors and checksums. */
export class ConflictDetector {
  readonly #forbids: NonNullable<ConflictDetectorOptions['forbids']>;

  constructor(options: ConflictDetectorOptions = {}) {
    checkOptions('ConflictDetector', options, { forbids: FUNCTION });
    this.#forbids = options.forbids ?? (() => false);
  }

  /** How `a` relates to `b`. */
  compare(a: Stamp, b: Stamp): Order {
    return compareStamps(a, b);
  }

  /** Returns the conflict between the version at this site and a received one, if there is one. */
  detect<V>(local: Version<V> | undefined, remote: Version<V>): Conflict<V> | undefined {
    const type = local === undefined ? undefined : this.#typeOf(local, remote);
    if (local === undefined || type === undefined) return undefined;
    const { key, namespace } = remote;
    return { id: idOf(local, remote), type, namespace, key, source: remote, target: local };
  }

  #typeOf(local: Version<unknown>, remote: Version<unknown>): ConflictType | undefined {
    const diff = compareVersions(remote, local);
    if (diff.type === 'contentMismatch') return 'contentConflict';
    if (diff.type !== 'versionMismatch' || diff.order === 'identical') return undefined;
    if (diff.order === 'concurrent') return 'concurrentModification';
    return this.#forbids(local, remote, diff.order) ? 'versionConflict' : undefined;
  }
}

/** Dots are unique, so two of them identify the conflict, in whichever order they were compared. */
export function idOf(local: Version<unknown>, remote: Version<unknown>): string {
  return [dotText(local.stamp.dot), dotText(remote.stamp.dot)].sort().join(' ');
}
