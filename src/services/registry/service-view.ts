// A local cache of the nodes of one service, kept up to date by list and watch. Reading it costs
// nothing, and it keeps its nodes while the registry is unavailable.
import type { Cancel, Clock, Logger, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  HostMistakes,
  Interruptible,
  Waits,
  whenAborted,
  withWaitOptions,
} from '../../host/index.ts';
import type { KvClient, KvVersion } from '../../kv/index.ts';
import { FailureLog, isRefusal, KeyFollower } from '../../kv/internal.ts';
import { checkSignal } from '../resilience/waiting.ts';
import { isServing, isWell } from './fitness.ts';
import type { Judge, NodeInfo } from './node-info.ts';
import {
  type NodeRecord,
  nodeOf,
  type Override,
  overriddenKeyOf,
  overrideOf,
  type Stored,
} from './node-record.ts';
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
  readonly logger: Logger;
}

const HEARTBEAT_MS = 5000;
/** The reason that `KvMachine` records when it deletes the keys of an expired lease. */
const EXPIRED = 'the lease is over';

/** A live view of the nodes of one service. */
export class ServiceView {
  readonly #service: string;
  readonly #parts: ViewParts;
  readonly #members: ViewNodes;
  /** The registrations and the operator's overrides, both by the key of the node. */
  readonly #records = new Map<string, Stored>();
  readonly #overrides = new Map<string, Override>();
  readonly #watches = new Map<ViewWatch, () => void>();
  readonly #mistakes: HostMistakes;
  readonly #log: FailureLog;
  readonly #follower: KeyFollower<NodeRecord>;
  /** Is told when the nodes were read, or cannot be. */
  readonly #waits: Waits;
  #revision = 0;
  /** When the nodes that outlived their leases must be removed, and the timer for that. */
  #dueMs: number | undefined;
  #cancel: Cancel | undefined;
  #isRead = false;

  /** Use `ServiceRegistry.view` instead. */
  constructor(service: string, parts: ViewParts) {
    this.#service = service;
    this.#parts = parts;
    this.#members = new ViewNodes(parts.ttlMs);
    whenAborted(parts.closing, () => this.#end());
    this.#mistakes = new HostMistakes(parts.logger);
    this.#log = new FailureLog(`the view of the service '${service}'`, parts.logger, parts.clock);
    this.#waits = new Waits(parts.clock);
    this.#follower = new KeyFollower('view', {
      client: parts.kv,
      prefix: `${service}/`,
      clock: parts.background,
      heartbeatMs: HEARTBEAT_MS,
      closing: parts.closing,
      copy: {
        replace: (versions, revision) => this.#replace(versions, revision),
        apply: (versions, revision) => this.#apply(versions, revision),
        confirmed: () => {
          this.#log.recovered();
          this.#waits.look();
        },
        failed: (error, sinceMs) => {
          this.#log.failed(error, sinceMs);
          this.#waits.look();
        },
      },
    });
  }

  /**
   * Resolves when the nodes have been read for the first time. Until then `nodes` is empty. By
   * default it waits for as long as the cluster is unavailable. Rejects if the cluster refuses,
   * for example with ERR_ACCESS_DENIED.
   */
  ready(options: WaitOptions = {}): Promise<void> {
    const follower = this.#follower;
    const closing = this.#isRead ? this.#parts.closing : follower.ended;
    const limits = { clock: this.#parts.clock, closing, cause: () => follower.failure };
    const find = () => {
      if (!this.#isRead && isRefusal(follower.failure)) throw follower.failure;
      return this.#isRead || undefined;
    };
    return withWaitOptions('ready', options, limits, async (signal) => {
      await this.#waits.until(find, () => 'no nodes were read', { signal, timeoutMs: Infinity });
    });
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
    return !this.#follower.isFollowing || this.error !== undefined || this.#members.isHolding;
  }

  /** Why the registry cannot be read: a refusal, or an outage of more than a few seconds. */
  get error(): Error | undefined {
    return this.#log.error;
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

  async #replace(versions: AsyncIterable<KvVersion<NodeRecord>>, revision: number): Promise<void> {
    const listed: KvVersion<NodeRecord>[] = [];
    for await (const version of versions) listed.push(version);
    this.#records.clear();
    this.#overrides.clear();
    for (const version of listed) this.#store(version);
    const nodes = [...this.#records.keys()].flatMap((key) => this.#nodeAt(key) ?? []);
    this.#revision = revision;
    this.#isRead = true;
    this.#notify(this.#members.replace(nodes, this.#parts.background.now()));
  }

  #apply(versions: readonly KvVersion<NodeRecord>[], revision: number): void {
    for (const version of versions) {
      const key = this.#store(version);
      const node = this.#nodeAt(key);
      const id = key.slice(this.#service.length + 1);
      const how = version.reason === EXPIRED ? 'lost' : 'left';
      const now = this.#parts.background.now();
      this.#notify(node ? this.#members.put(node, now) : this.#members.remove(id, how, now));
    }
    this.#revision = revision;
  }

  /** Returns the key of the node that the version is about. */
  #store(version: KvVersion<NodeRecord>): string {
    const { content, key, revision } = version;
    const overridden = overriddenKeyOf(key);
    if (overridden !== undefined) {
      const override = overrideOf(content);
      if (override === undefined) this.#ignore(version, "an operator's drain or weight");
      if (override === undefined) this.#overrides.delete(overridden);
      else this.#overrides.set(overridden, override);
    } else if (nodeOf(version) === undefined) {
      this.#ignore(version, 'a registration');
      this.#records.delete(key);
    } else this.#records.set(key, { content, key, revision });
    return overridden ?? key;
  }

  #nodeAt(key: string): NodeInfo | undefined {
    const record = this.#records.get(key);
    return record && nodeOf(record, this.#overrides.get(key));
  }

  #ignore({ deleted, error, key }: KvVersion<NodeRecord>, wanted: string): void {
    if (deleted) return;
    const cause = error ?? new CoxswainError('ERR_VERSION_RECORD', `it is not ${wanted}`);
    this.#mistakes.tell('a key of the registry was ignored', cause, { key });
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
    this.#cancel?.();
  }
}
