// The public shape of a cluster.
import type { NodeHandler } from '../carriers/index.ts';
import type { WaitOptions } from '../contracts/index.ts';
import type { StandardSchema } from '../host/index.ts';
import type {
  KvAnswer,
  KvClient,
  KvClientOptions,
  KvCommand,
  KvProposer,
  KvQuery,
  KvResult,
  NamespaceInfo,
} from '../kv/index.ts';
import type { JobStatus } from '../kv/job-status/index.ts';
import type { HandWrittenCalls } from '../machines/hosting/hand-written/machine-factory.ts';
import type {
  ConsumeOptions,
  ConsumerHandle,
  HandlerOf,
  MessagesOf,
} from '../machines/hosting/outbox/consume-options.ts';
import type {
  ScannedField,
  ScannedValue,
  StateOfMachine,
} from '../machines/hosting/scans/read-scan.ts';
import type { CallsOf, DeadMessages } from '../machines/index.ts';
import type { RaftNode } from '../node/index.ts';
import type { Locks, ServiceRegistry } from '../services/index.ts';
import type { SyncEngine } from '../sync/index.ts';
import type { JobWork } from './jobs/job.ts';
import type { EveryOptions, JobHandle } from './jobs/jobs.ts';
import type {
  KeySchemas,
  LiveKeys,
  LiveOptions,
  LiveSchemaOptions,
  TypedLiveKeys,
  TypedLiveOptions,
  ValuesOfSchemas,
} from './keys/live-keys.ts';
import type { TransactionOptions, TransactionWork } from './keys/transactions/transaction.ts';
import type { OwnMachines } from './options/options.ts';

/** The options of `Cluster.keys`: the author of all writes, and a codec instead of JSON. */
export type KeysOptions<V> = Pick<KvClientOptions<V>, 'by' | 'codec'>;

/** The options of `Cluster.keys` with a schema, which takes `In` and returns `Out`. */
export interface KeysSchemaOptions<In, Out = In> extends KeysOptions<NoInfer<In>> {
  /**
   * Any Standard Schema. A write that fails it rejects with ERR_INVALID_INPUT, and is not sent.
   * Reads return its output. A stored value that fails it is treated like one that cannot be
   * decoded.
   */
  readonly schema: StandardSchema<In, Out>;
}

/**
 * A cluster as one process uses it. `openCluster` creates it, and `M` are its custom machines.
 *
 * Hosts implement this interface for test doubles, so later releases add no required member to it.
 *
 * @category Main API
 */
export interface Cluster<M extends OwnMachines = Record<never, never>> extends AsyncDisposable {
  /** Returns a client whose values are checked by a schema, which also gives their types. */
  keys<In, Out = In>(namespace: string, options: KeysSchemaOptions<In, Out>): KvClient<Out, In>;
  /** Returns a client for the keys of a namespace. Its watches end when `signal` aborts. */
  keys<V = unknown>(namespace: string, options?: KeysOptions<V>): KvClient<V>;

  /**
   * Loads a namespace whose values are checked by a schema, which also gives their type. Rejects
   * with ERR_INVALID_INPUT if a default fails it.
   */
  live<In, Out = In>(
    namespace: string,
    options: LiveSchemaOptions<In, Out>,
  ): Promise<LiveKeys<Out>>;
  /**
   * Loads a namespace with a schema for each key, which also gives that key's type. Rejects with
   * ERR_INVALID_INPUT if a default fails its schema.
   */
  live<S extends KeySchemas, V = unknown>(
    namespace: string,
    options: TypedLiveOptions<S, V>,
  ): Promise<TypedLiveKeys<ValuesOfSchemas<S>>>;
  /**
   * Loads a namespace into memory, and follows its changes. Resolves when it has all keys. A member
   * that finds no majority within three seconds starts from its disk. A new member starts from
   * `cache` or `defaults`, or else waits. So does a worker, but it prefers the keys of any member
   * that answers to `defaults`.
   *
   * Rejects with ERR_INVALID_OPTION, ERR_TIMEOUT, ERR_ABORTED or ERR_CLOSED.
   */
  live<V = unknown>(namespace: string, options?: LiveOptions<V>): Promise<LiveKeys<V>>;

  /**
   * Runs `work` as a serializable transaction on keys, and resolves with its result. All its writes
   * are applied together and exactly once, or none is. After a conflict, `work` runs again.
   *
   * ```ts
   * import { openCluster } from 'coxswain/cluster';
   *
   * const cluster = await openCluster({ data: ':memory:' });
   * await cluster.transaction(async (tx) => {
   *   const visits = (await tx.get<number>('stats', 'visits')) ?? 0;
   *   tx.set('stats', 'visits', visits + 1);
   * });
   * await cluster.close();
   * ```
   *
   * Rejects with whatever `work` throws, and then writes nothing. Otherwise it rejects like a
   * write, and with ERR_CONDITION after 32 conflicts. Only an error with the `outcome` `unknown`
   * leaves open whether the writes were applied.
   */
  transaction<T>(work: TransactionWork<T>, options?: TransactionOptions): Promise<T>;

  /**
   * The commands and queries of each machine in the option `machines`. One that is written by hand
   * has `propose` and `read`.
   */
  readonly machines: {
    readonly [N in keyof M]: M[N] extends () => infer H
      ? HandWrittenCalls<Awaited<H>>
      : M[N] extends null
        ? undefined
        : CallsOf<M[N]>;
  };

  /**
   * Runs `handler` in this process for the messages `name` in the outbox of a machine. Any members
   * and workers may do so, and each needs `write` on the machine. A handler runs at least once for
   * a message. It runs again only if it throws, or if its consumer loses its lease.
   *
   * Throws ERR_INVALID_OPTION or ERR_CLOSED.
   *
   * A consumer can lose its lease, which aborts its handlers, if its process is blocked or cut off
   * for 65 % of `leaseMs`. A result may take 512 KiB, and must fit into `limits.maxCommandBytes`
   * together with the changes of `done`. A handler may call `stop()` or `close()`, but must not
   * await them, because they wait for the handler.
   */
  consume<N extends keyof M & string, K extends keyof MessagesOf<M[N]> & string>(
    machine: N,
    name: K,
    handler: HandlerOf<MessagesOf<M[N]>[K]>,
    options?: ConsumeOptions,
  ): ConsumerHandle;

  /**
   * The messages of a machine that get no further attempt. `outboxOf` reaches the others too.
   * Throws ERR_INVALID_OPTION.
   */
  deadMessages<N extends keyof M & string>(machine: N): DeadMessages;

  /**
   * Reads the `LargeMap` in a field of a machine's state, in the order of insertion, as it was at
   * one linearizable moment: when the first entry is asked for. Commands go on meanwhile. A worker
   * needs an admin's token. `timeoutMs` is the time for each part, by default 10 seconds.
   *
   * Throws ERR_INVALID_OPTION. The iteration rejects like a query, and with ERR_QUEUE_FULL if the
   * member has 16 open scans. Once it has begun, it rejects with ERR_SCAN_ENDED if its view is
   * lost, and never goes on in another one.
   *
   * The view is also lost if the loop asks for no entry for 50 to 60 s, or takes over an hour.
   * Until a page of the map is read, the member keeps its old bytes, which the quota does not
   * count.
   */
  scan<N extends keyof M & string, F extends ScannedField<StateOfMachine<M[N]>>>(
    machine: N,
    field: F,
    options?: WaitOptions,
  ): AsyncIterableIterator<[string, ScannedValue<StateOfMachine<M[N]>, F>]>;

  /** Lists the namespaces that have keys, and that this process may read. */
  namespaces(options?: WaitOptions): Promise<readonly NamespaceInfo[]>;

  /** Locks with fencing tokens, leader election, and jobs that run once. */
  readonly locks: Locks;

  /** Service discovery. Closing the cluster deregisters the nodes of this process. */
  readonly services: ServiceRegistry;

  /**
   * Runs `work` at each planned time, in one of the processes that have made this call. `schedule`
   * is a cron expression, or a period in ms that counts from 1970. Runs of one job never overlap.
   * A run that throws or whose process dies is repeated, so `work` may start more than once for a
   * planned time. The run is recorded once, together with the writes that `work` returns.
   *
   * Throws ERR_INVALID_OPTION or ERR_CLOSED.
   *
   * A failed run is retried after 1, 2, 4 and 8 s. In an expression with six fields, the first is
   * for seconds. When daylight saving time begins or ends, a time of day runs once, whereas a job
   * with `*` or a step skips the missing hour, and runs through the repeated one. If a clock that
   * was ahead is set back, the job pauses until that time.
   *
   * `work` must pass on its `condition` itself, and must not call `release()`, which fails the run.
   */
  every(name: string, schedule: string | number, work: JobWork, options?: EveryOptions): JobHandle;

  /**
   * Lists the recurring jobs of all processes at this site, by name, with their last and next runs.
   * A worker needs a token for all namespaces; with any other, `/v1/jobs` lists its own jobs.
   */
  jobs(options?: WaitOptions): Promise<readonly JobStatus[]>;

  /**
   * Resolves when this process can write for the first time. Writes wait for that by themselves.
   * A member also waits while one of its machines needs a repair, and during a split brain.
   * Without `timeoutMs` it waits for as long as it takes.
   */
  ready(options?: WaitOptions): Promise<void>;

  /**
   * Serves `/live`, `/ready`, `/metrics`, `/inspector/`, on members `/v1/` and, with `peers`,
   * `/sync`. It is a listener for `node:http`, and middleware for Express. Requests for other paths
   * go to `next`.
   */
  readonly handler: NodeHandler;

  /** The proposer of keys, for `proposeWrites`, `changeSettings` and the other classes. */
  readonly proposer: KvProposer;

  /**
   * The node of this member, for backups, its status and changes of the members. Undefined while a
   * member with an empty data directory waits for the others. It exists once `ready` has resolved.
   * A worker has none. With `shared`, only the process that runs the member has it.
   */
  readonly node: RaftNode<KvCommand, KvResult, KvQuery, KvAnswer> | undefined;

  /** The engine that replicates with other sites. It needs `peers`, and runs with the member. */
  readonly sync: SyncEngine | undefined;

  /** Aborts when closing begins. Pass it to work that should end then. */
  readonly signal: AbortSignal;

  /**
   * Resolves when the cluster is closed. Rejects if a fault has stopped the member. Unless that
   * rejection is handled, it ends the process, which a process manager can then start again.
   */
  readonly closed: Promise<void>;

  /**
   * Closes in this order: `/ready` fails, `signal` aborts, watches end, `drain` runs while jobs
   * and handlers of messages end, services are deregistered, locks are released, leadership is
   * handed over, and the ports close. Close your server in `drain`: until it has settled, reads and
   * writes still work. Before `drain` runs, this process's registrations become `draining`, and
   * their clients get half a second to notice.
   *
   * Rejects only with the error of `drain`, after everything is closed. It may be called again.
   */
  close(drain?: () => unknown): Promise<void>;
}
