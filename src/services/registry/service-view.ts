// The nodes of one service, as this process knows them. They are read once and then followed, so
// looking at them costs nothing, and they stay while the registry is away.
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
import { Members, type ViewChange } from './members.ts';
import type { Judge, NodeInfo } from './node-info.ts';
import { type NodeRecord, nodeOf } from './node-record.ts';
import { ViewWatch } from './view-watch.ts';

/** What a registry gives to its views. */
export interface ViewParts {
  readonly kv: KvClient<NodeRecord>;
  readonly ttlMs: number;
  /** Its timers do not keep the process alive. */
  readonly background: Clock;
  /** For what a caller waits for. */
  readonly clock: Clock;
  /** Aborts with the registry. */
  readonly closing: AbortSignal;
}

const RETRIES = { firstMs: 50, maxMs: 2000 };
/** What `KvMachine` notes when it deletes the keys of a lease that nobody has renewed. */
const EXPIRED = 'the lease is over';

/** The nodes of one service. */
export class ServiceView {
  readonly #service: string;
  readonly #parts: ViewParts;
  readonly #members: Members;
  readonly #watches = new Map<ViewWatch, () => void>();
  readonly #mistakes = new HostMistakes(silentLogger);
  #revision = 0;
  /** When nodes that are kept for a while have to go, and what cancels the timer for it. */
  #dueMs: number | undefined;
  #cancel: Cancel | undefined;
  #isFollowing = false;
  #becomeReady: () => void = () => undefined;
  readonly #ready: Promise<void> = new Promise((resolve) => {
    this.#becomeReady = resolve;
  });

  /** Use `view` of a `ServiceRegistry`. */
  constructor(service: string, parts: ViewParts) {
    this.#service = service;
    this.#parts = parts;
    this.#members = new Members(parts.ttlMs);
    whenAborted(parts.closing, () => this.#end());
    void this.#follow();
  }

  /**
   * Resolves when the nodes were read for the first time. Until then `nodes` is empty. Without an
   * option it waits for as long as the cluster is away.
   */
  ready(options: WaitOptions = {}): Promise<void> {
    return withWaitOptions('ready', options, this.#parts, () => this.#ready);
  }

  /** All nodes, sorted by id. It is another list when one has changed. */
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

  getNode(id: string): NodeInfo | undefined {
    return this.#members.get(id);
  }

  /** The nodes that are `up` and, if there is a judge, were not found to fail. */
  getHealthyNodes(judge?: Judge): readonly NodeInfo[] {
    return this.nodes.filter((node) => {
      const status = judge?.statusOf(node) ?? 'unknown';
      return isServing(node, status) && isWell(status);
    });
  }

  /**
   * Begins with the present nodes, as `joined`, and goes on with every change. Changes of one node
   * that were not read yet become one. It ends with the registry, and when `signal` aborts.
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
        // The registry is away, or the next changes are no longer stored. The list is read anew and
        // compared with the view. Until then the view stays as it is, and `isStale` tells.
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
    this.#tell(this.#members.replace(nodes, background.now()));
    this.#becomeReady();
  }

  /** Goes on where the list ended, so no change is missed between the two. */
  async #readChanges(): Promise<void> {
    const { background, closing, kv } = this.#parts;
    const options = { after: this.#revision, signal: closing };
    for await (const event of kv.watch({ prefix: `${this.#service}/` }, options)) {
      for (const version of event.versions) {
        const node = this.#nodeOf(version);
        const id = version.key.slice(this.#service.length + 1);
        const how = version.reason === EXPIRED ? 'lost' : 'left';
        const now = background.now();
        this.#tell(node ? this.#members.put(node, now) : this.#members.remove(id, how, now));
      }
      this.#revision = event.revision;
    }
  }

  #nodeOf(version: KvVersion<NodeRecord>): NodeInfo | undefined {
    const node = nodeOf(version);
    if (node === undefined && !version.deleted) {
      const { error = new CoxswainError('ERR_VERSION_RECORD', 'it is no registration') } = version;
      this.#mistakes.tell('a key of the registry was ignored', error, { key: version.key });
    }
    return node;
  }

  #tell(changes: readonly ViewChange[]): void {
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
            this.#tell(this.#members.expire(background.now()));
          });
  }

  #end(): void {
    for (const end of this.#watches.values()) end();
    this.#isFollowing = false;
    this.#cancel?.();
  }
}
