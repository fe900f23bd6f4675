// A local cache of the nodes of one service, kept up to date by list and watch. Reading it costs
// nothing, and it keeps its nodes while the registry is unavailable.
import type { Cancel, Clock, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  HostMistakes,
  Interruptible,
  pause,
  silentLogger,
  whenAborted,
  withWaitOptions,
} from '../../host/index.ts';
import type { KvClient, KvVersion } from '../../kv/index.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import { checkSignal } from '../resilience/waiting.ts';
import { isServing, isWell } from './fitness.ts';
import type { Judge, NodeInfo } from './node-info.ts';
import { type NodeRecord, nodeOf } from './node-record.ts';
import { type ViewChange, ViewNodes } from './view-nodes.ts';
import { ViewWatch } from './view-watch.ts';

/** The dependencies that a registry passes to its views. */
export interface ViewParts {
  readonly kv: KvClient<NodeRecord>;
  readonly ttlMs: number;
  /** Its timers do not keep the process alive. */
  readonly background: Clock;
  /** For timers that a caller waits for. */
  readonly clock: Clock;
  /** Aborts when the registry closes. */
  readonly closing: AbortSignal;
}

const RETRIES = { firstMs: 50, maxMs: 2000 };
/** The reason that `KvMachine` records when it deletes the keys of an expired lease. */
const EXPIRED = 'the lease is over';

/** A live view of the nodes of one service. */
export class ServiceView {
  readonly #service: string;
  readonly #parts: ViewParts;
  readonly #members: ViewNodes;
  readonly #watches = new Map<ViewWatch, () => void>();
  readonly #mistakes = new HostMistakes(silentLogger);
  #revision = 0;
  /** When the nodes that outlived their leases must be removed, and the timer for that. */
  #dueMs: number | undefined;
  #cancel: Cancel | undefined;
  #isFollowing = false;
  #becomeReady: () => void = () => undefined;
  readonly #ready: Promise<void> = new Promise((resolve) => {
    this.#becomeReady = resolve;
  });

  /** Use `ServiceRegistry.view` instead. */
  constructor(service: string, parts: ViewParts) {
    this.#service = service;
    this.#parts = parts;
    this.#members = new ViewNodes(parts.ttlMs);
    whenAborted(parts.closing, () => this.#end());
    void this.#follow();
  }

  /**
   * Resolves when the nodes have been read for the first time. Until then `nodes` is empty. By
   * default it waits for as long as the cluster is unavailable.
   */
  ready(options: WaitOptions = {}): Promise<void> {
    return withWaitOptions('ready', options, this.#parts, () => this.#ready);
  }

  /** All nodes, sorted by id. It is a new list whenever a node has changed. */
  get nodes(): readonly NodeInfo[] {
    return this.#members.list;
  }

  /**
   * True while the list may be out of date: before it was read, while the registry cannot be read,
   * and while nodes are kept although their leases have ended.
   */
  get isStale(): boolean {
    return !this.#isFollowing || this.#members.isHolding;
  }

  /** The revision of the last change that is in the view. */
  get revision(): number {
    return this.#revision;
  }

  /** Returns the node with this id, if it is in the view. */
  getNode(id: string): NodeInfo | undefined {
    return this.#members.get(id);
  }

  /** Returns the nodes that are `up` and that the judge, if any, does not report as failing. */
  getHealthyNodes(judge?: Judge): readonly NodeInfo[] {
    return this.nodes.filter((node) => {
      const status = judge?.statusOf(node) ?? 'unknown';
      return isServing(node, status) && isWell(status);
    });
  }

  /**
   * Yields the current nodes as `joined`, and then every change. Unread changes of one node are
   * coalesced. It ends when the registry closes or `signal` aborts.
   */
  watch(options: Pick<WaitOptions, 'signal'> = {}): AsyncGenerator<ViewChange, void, undefined> {
    const { signal } = options;
    if (signal !== undefined) checkSignal('watch', signal);
    const watch = new ViewWatch(this.nodes);
    let leave: Cancel | undefined;
    const end = () => {
      watch.end();
      this.#watches.delete(watch);
      leave?.();
    };
    this.#watches.set(watch, end);
    leave = whenAborted(signal, end);
    if (this.#parts.closing.aborted) end();
    return new Interruptible(watch.changes(), end);
  }

  async #follow(): Promise<void> {
    const { background, closing } = this.#parts;
    for (let failures = 1; !closing.aborted; failures++) {
      try {
        await this.#read();
        failures = 1;
        await this.#readChanges();
      } catch {
        // The registry is unavailable, or the next changes were compacted. The list is read again
        // and compared with the view. Until then the view is unchanged, and `isStale` is true.
      }
      this.#isFollowing = false;
      await pause(background, retryDelayMs(failures, RETRIES, Math.random()), closing);
    }
  }

  async #read(): Promise<void> {
    const { background, closing, kv } = this.#parts;
    const list = kv.list(`${this.#service}/`, { signal: closing });
    const nodes: NodeInfo[] = [];
    for await (const version of list) {
      const node = this.#nodeOf(version);
      if (node !== undefined) nodes.push(node);
    }
    this.#revision = await list.revision();
    this.#isFollowing = true;
    this.#notify(this.#members.replace(nodes, background.now()));
    this.#becomeReady();
  }

  /** Resumes at the revision of the list, so that no change is missed. */
  async #readChanges(): Promise<void> {
    const { background, closing, kv } = this.#parts;
    const options = { after: this.#revision, signal: closing };
    for await (const event of kv.watch({ prefix: `${this.#service}/` }, options)) {
      for (const version of event.versions) {
        const node = this.#nodeOf(version);
        const id = version.key.slice(this.#service.length + 1);
        const how = version.reason === EXPIRED ? 'lost' : 'left';
        const now = background.now();
        this.#notify(node ? this.#members.put(node, now) : this.#members.remove(id, how, now));
      }
      this.#revision = event.revision;
    }
  }

  #nodeOf(version: KvVersion<NodeRecord>): NodeInfo | undefined {
    const node = nodeOf(version);
    if (node === undefined && !version.deleted) {
      const { error = new CoxswainError('ERR_VERSION_RECORD', 'it is not a registration') } =
        version;
      this.#mistakes.tell('a key of the registry was ignored', error, { key: version.key });
    }
    return node;
  }

  #notify(changes: readonly ViewChange[]): void {
    for (const change of changes) for (const watch of this.#watches.keys()) watch.push(change);
    const { background, closing } = this.#parts;
    const { dueMs } = this.#members;
    if (dueMs === this.#dueMs || closing.aborted) return;
    this.#cancel?.();
    this.#dueMs = dueMs;
    this.#cancel =
      dueMs === undefined
        ? undefined
        : background.after(dueMs - background.now(), () => {
            this.#notify(this.#members.expire(background.now()));
          });
  }

  #end(): void {
    for (const end of this.#watches.values()) end();
    this.#isFollowing = false;
    this.#cancel?.();
  }
}
