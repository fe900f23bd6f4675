// Tells a conflict from a site that is only behind. It reads no store and keeps no state.
import { checkOptions, FUNCTION, oneOf } from '../lib/check-arguments.ts';
import {
  compareStamps,
  compareVersions,
  type Order,
  type Stamp,
  type Version,
} from '../versions/index.ts';
import { dotText } from '../versions/internal.ts';
import type { Conflict, ConflictType } from './conflict.ts';
import { sideOfKnown } from './side-of-known.ts';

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
  /**
   * With `conflict`, two concurrent writes are a conflict even if their contents are equal, as when
   * two sites each sell the last seat. Default `ignore`: the key keeps that content.
   */
  readonly equalContents?: 'ignore' | 'conflict';
}

/** Decides whether two versions of a key conflict, by their version vectors and checksums. */
export class ConflictDetector {
  readonly #forbids: NonNullable<ConflictDetectorOptions['forbids']>;
  readonly #ignoresEqual: boolean;

  constructor(options: ConflictDetectorOptions = {}) {
    checkOptions('ConflictDetector', options, {
      forbids: FUNCTION,
      equalContents: oneOf('ignore', 'conflict'),
    });
    this.#ignoresEqual = options.equalContents !== 'conflict';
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
    if (diff.type === 'identical' && !this.#ignoresEqual) {
      // Two sites that have merged the same writes alike must not count these writes twice.
      return sideOfKnown(remote, local) === undefined ? 'concurrentModification' : undefined;
    }
    if (diff.type !== 'versionMismatch' || diff.order === 'identical') return undefined;
    if (diff.order === 'concurrent') return 'concurrentModification';
    return this.#forbids(local, remote, diff.order) ? 'versionConflict' : undefined;
  }
}

/** Two dots identify a conflict, in whichever order they were compared. @internal */
export function idOf(local: Version<unknown>, remote: Version<unknown>): string {
  return [dotText(local.stamp.dot), dotText(remote.stamp.dot)].sort().join(' ');
}
