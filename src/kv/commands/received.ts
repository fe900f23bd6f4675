// The part of a write that carries a version from another site.
import type { Version } from '../../versions/index.ts';

/** How to apply a version from another site. This is decided before the command is proposed. */
export interface Received {
  readonly version: Version;
  /**
   * - `source`: it becomes the current version, unchanged.
   * - `target`: the current version stays, and from then on knows the received one. If the write
   *   has `labels` of its own, they replace those of that version.
   * - `merged`: the `content` of the write replaces both. Without `content` the key is deleted.
   */
  readonly take: 'source' | 'target' | 'merged';
  /**
   * The revision of the latest version, or of the deletion, that the decision was based on. 0:
   * there was none.
   */
  readonly seen: number;
  /**
   * With `source`: the key forgets the writes of its current version. Since version 16. @internal
   */
  readonly replaces?: true;
}
