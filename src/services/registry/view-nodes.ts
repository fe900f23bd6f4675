// The set of nodes in a service view. A node that deregisters is removed at once. So is one whose
// lease expires, unless most nodes are lost together: then the registry was probably unavailable,
// not the nodes (self-preservation). PURE: the caller passes the time.
import type { NodeInfo } from './node-info.ts';

/**
 * A change in a `ServiceView`.
 *
 * - `joined`: the node is new in the view.
 * - `changed`: its state, weight or address has changed, or it has restarted.
 * - `left`: it has deregistered.
 * - `lost`: its lease has expired.
 */
export interface ViewChange {
  readonly type: 'joined' | 'changed' | 'left' | 'lost';
  /** The node as it is now, or as it was last. */
  readonly node: NodeInfo;
}

/** The maximum time for which lost nodes are kept, if most were lost together. */
const HELD_MS = 60_000;

interface Loss {
  readonly node: NodeInfo;
  readonly atMs: number;
}

export class ViewNodes {
  /** Losses within this time count together. */
  readonly #windowMs: number;
  readonly #nodes = new Map<string, NodeInfo>();
  /** Nodes that were lost a short time ago, and have not come back. */
  readonly #losses = new Map<string, Loss>();
  /** Until then, the nodes in `#losses` stay in the view. */
  #heldUntilMs: number | undefined;
  #list: readonly NodeInfo[] | undefined;

  constructor(windowMs: number) {
    this.#windowMs = windowMs;
  }

  /** Sorted by id. It is the same list until a node changes. */
  get list(): readonly NodeInfo[] {
    this.#list ??= Object.freeze([...this.#nodes.values()].sort((a, b) => (a.id < b.id ? -1 : 1)));
    return this.#list;
  }

  /** True while nodes stay in the view although their leases have ended. */
  get isHolding(): boolean {
    return this.#heldUntilMs !== undefined;
  }

  /** When `expire` has something to do. */
  get dueMs(): number | undefined {
    return this.#heldUntilMs;
  }

  get(id: string): NodeInfo | undefined {
    return this.#nodes.get(id);
  }

  put(node: NodeInfo, nowMs: number): readonly ViewChange[] {
    const before = this.#nodes.get(node.id);
    if (this.#losses.delete(node.id)) this.#returned(nowMs);
    if (before !== undefined && JSON.stringify(before) === JSON.stringify(node)) return [];
    this.#set(node);
    return [{ type: before === undefined ? 'joined' : 'changed', node }];
  }

  remove(id: string, how: 'left' | 'lost', nowMs: number): readonly ViewChange[] {
    const node = this.#nodes.get(id);
    if (node === undefined || this.#losses.has(id)) return [];
    if (how === 'left') return this.#delete(node, 'left');
    if (this.#heldUntilMs === undefined) this.#forgetLosses(nowMs);
    const before = [...this.#losses.values()];
    this.#losses.set(id, { node, atMs: nowMs });
    if (this.#heldUntilMs !== undefined) return [];
    if (this.#losses.size * 2 <= this.#nodes.size + before.length)
      return this.#delete(node, 'lost');
    // Restore the nodes that were lost just before.
    this.#heldUntilMs = nowMs + HELD_MS;
    return before.map((loss) => {
      this.#set(loss.node);
      return { type: 'joined', node: loss.node };
    });
  }

  /** Reconciles the view with a new list. Missing nodes count as lost, as the cause is unknown. */
  replace(nodes: readonly NodeInfo[], nowMs: number): readonly ViewChange[] {
    const present = new Set(nodes.map(({ id }) => id));
    const added = nodes.flatMap((node) => this.put(node, nowMs));
    const missing = [...this.#nodes.keys()].filter((id) => !present.has(id));
    return [...added, ...missing.flatMap((id) => this.remove(id, 'lost', nowMs))];
  }

  /** Removes nodes that were kept for long enough. */
  expire(nowMs: number): readonly ViewChange[] {
    if (this.#heldUntilMs === undefined || nowMs < this.#heldUntilMs) return [];
    const lost = [...this.#losses.values()].flatMap(({ node }) => this.#delete(node, 'lost'));
    this.#losses.clear();
    this.#heldUntilMs = undefined;
    return lost;
  }

  /** Once most nodes are back, the registry is too. The others get a little time to follow. */
  #returned(nowMs: number): void {
    if (this.#heldUntilMs === undefined || this.#losses.size * 2 > this.#nodes.size) return;
    const endMs = Math.min(this.#heldUntilMs, nowMs + this.#windowMs);
    this.#heldUntilMs = this.#losses.size === 0 ? undefined : endMs;
  }

  #set(node: NodeInfo): void {
    this.#nodes.set(node.id, node);
    this.#list = undefined;
  }

  #delete(node: NodeInfo, type: 'left' | 'lost'): readonly ViewChange[] {
    this.#nodes.delete(node.id);
    this.#list = undefined;
    return [{ type, node }];
  }

  #forgetLosses(nowMs: number): void {
    for (const [id, { atMs }] of this.#losses) {
      if (nowMs - atMs <= this.#windowMs) return;
      this.#losses.delete(id);
    }
  }
}
