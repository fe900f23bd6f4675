// Delivers the changes of a view to one watcher. Unread changes are coalesced, so a slow watcher
// needs at most one entry for each changed node.

import type { NodeInfo } from './node-info.ts';
import type { ViewChange } from './view-nodes.ts';

interface Pending {
  /** Whether the watcher knows the node. */
  readonly isKnown: boolean;
  readonly latest: ViewChange;
}

export class ViewWatch {
  /** By the id of the node. */
  readonly #pending = new Map<string, Pending>();
  #wake: (() => void) | undefined;
  #isOver = false;

  /** Starts with the current nodes, as if they had just joined. */
  constructor(nodes: readonly NodeInfo[]) {
    for (const node of nodes) this.push({ type: 'joined', node });
  }

  push(latest: ViewChange): void {
    const { id } = latest.node;
    const isGone = latest.type === 'left' || latest.type === 'lost';
    const isKnown = this.#pending.get(id)?.isKnown ?? latest.type !== 'joined';
    this.#pending.delete(id);
    if (isKnown || !isGone) this.#pending.set(id, { isKnown, latest });
    this.#wake?.();
  }

  end(): void {
    this.#isOver = true;
    this.#wake?.();
  }

  async *changes(): AsyncGenerator<ViewChange, void, undefined> {
    while (!this.#isOver) {
      const [next] = this.#pending;
      if (next === undefined) {
        await new Promise<void>((resolve) => {
          this.#wake = resolve;
        });
        continue;
      }
      const [id, { isKnown, latest }] = next;
      this.#pending.delete(id);
      const isGone = latest.type === 'left' || latest.type === 'lost';
      const type = isKnown ? 'changed' : 'joined';
      yield isGone ? latest : { type, node: latest.node };
    }
  }
}
