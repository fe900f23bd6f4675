// The public client. It checks the arguments of each call, and passes the call on.
import type { Proposed, Proposer, ReadOptions, WaitOptions } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { pause, randomOf, whenAborted, withDeadline, withWaitOptions } from '../host/index.ts';
import { bearerDigest, secretDigest } from '../http/common/index.ts';
import {
  CLOSE,
  COMMAND,
  DEFERRED,
  encodeValue,
  OPEN,
  type OpenedSession,
  QUERY,
  RETURNED,
  reportIn,
  type ScanChannel,
  type SiteNames,
} from '../http/protocol/index.ts';
import type {
  KvAnswer,
  KvCommand,
  KvProposer,
  KvQuery,
  KvResult,
  WatchedMachine,
} from '../kv/index.ts';
import { WriteBatcher } from '../kv/internal.ts';
import { ANYTHING, checkOptions, type Rules, WAIT } from '../lib/check-arguments.ts';
import { wasClosed } from '../lib/error-helpers.ts';
import { retryDelayMs } from '../lib/retry-delay.ts';
import type { QueryFeed, WatchableProposer } from '../machines/live-queries/index.ts';
import type { GrantFeed } from '../services/index.ts';
import { CallBatcher, errorIn, replyIn } from './call-batcher.ts';
import { laneOf } from './client-session.ts';
import { ClusterLink, isMemberFault } from './cluster-link.ts';
import {
  type ClientSettings,
  type ClientWiring,
  type ConnectOptions,
  checkConnectOptions,
} from './options.ts';
import { PollingFeed } from './polling-feed.ts';
import { RefusalCount } from './refusal-count.ts';
import { RemoteCall } from './remote-call.ts';
import { RemoteQueries } from './remote-queries.ts';
import { RemoteScan } from './remote-scan.ts';

/** The changes of keys and the grants of locks, as they reach a client. */
export type RemoteFeed = WatchedMachine & GrantFeed;

/**
 * A connection to a cluster. It is the `proposer` for `KvClient`, `Locks` and the other classes. By
 * default it has the types of keys; for a defined machine, connect with `MachineCall` and
 * `MachineReply`.
 */
export interface ClusterClient<C = KvCommand, R = KvResult, Q = KvQuery, A = KvAnswer>
  extends Proposer<C, R, Q, A>,
    AsyncDisposable {
  /**
   * Sends the command to one member after another, until it has the result or times out. It is
   * applied at most once, and exactly once if the call resolves. The commands for the keys, and
   * those for one machine, are applied in the order of their calls, unless one fails. Rejects like
   * `RaftNode.propose`, and with ERR_ACCESS_DENIED, ERR_SESSION_EXPIRED or ERR_TRANSPORT.
   */
  propose(command: C, options?: WaitOptions): Promise<Proposed<R>>;
  /** Whatever the `consistency`, the answer includes all that this client has written or read. */
  read(query: Q, options?: ReadOptions): Promise<A>;
  /** Pass it as `machine` to `KvClient` and `ServiceRegistry`, and as `grants` to `Locks`. */
  readonly feed: RemoteFeed;
  /**
   * Aborts with ERR_LEASE_LOST when the client turns to a cluster that was restored or recreated,
   * and is then replaced. That cluster gives out the ids of earlier leases again, so they must not
   * be renewed, revoked or used. `Locks` and `KeptLease` listen to it.
   */
  readonly leasesValid: AbortSignal;
  /**
   * Gives the holders of locks a second to release them. Then it ends watches, rejects waiting
   * calls with ERR_CLOSED, and closes the session and the connections. It never rejects.
   */
  close(): Promise<void>;
}

const READ: Rules = { ...WAIT, consistency: ANYTHING };
const NO_BODY = new Uint8Array(0);
const CLOSING_MS = 1000;

/**
 * Connects to a cluster, and resolves when one of its members has answered. Rejects with
 * ERR_INVALID_OPTION, ERR_ACCESS_DENIED, ERR_TIMEOUT, or ERR_TRANSPORT if the URLs are not those of
 * members.
 *
 * @category Building blocks
 */
export async function connect<C = KvCommand, R = KvResult, Q = KvQuery, A = KvAnswer>(
  options: ConnectOptions,
): Promise<ClusterClient<C, R, Q, A>> {
  const settings = checkConnectOptions(options);
  const client = new HttpClusterClient<C, R, Q, A>(settings);
  try {
    await client.ready({ timeoutMs: settings.requestTimeoutMs });
    return client;
  } catch (error) {
    await client.close();
    throw error;
  }
}

/**
 * Like `connect`, but waits for no member. `ready` does that.
 *
 * @internal
 */
export function createClient(
  options: ConnectOptions,
  wiring?: ClientWiring,
): ClusterClient & {
  readonly feed: Pick<PollingFeed, 'beginClosing' | 'birth'>;
  readonly maxRequestBytes: number | undefined;
  readonly sites: SiteNames | undefined;
  readonly hasSeenLeader: boolean;
  ready(options: WaitOptions): Promise<void>;
  greetEach(options: WaitOptions): Promise<boolean>;
  scanChannel(): ScanChannel;
  eachMember(): readonly KvProposer[];
  isOwnToken(authorization: string | undefined): boolean;
} {
  return new HttpClusterClient({ ...checkConnectOptions(options), ...wiring });
}

class HttpClusterClient<C, R, Q, A> implements ClusterClient<C, R, Q, A>, WatchableProposer {
  readonly queryFeed: QueryFeed;
  readonly feed: PollingFeed;
  readonly #timeoutMs: number;
  readonly #link: ClusterLink;
  /** Reads have their own requests, so that they do not wait for the disk. */
  readonly #reads: CallBatcher;
  /** By `laneOf`. Each has a session. */
  readonly #writes = new Map<string | undefined, CallBatcher>();
  readonly #rereadToken: ClientSettings['rereadToken'];
  readonly #batcher = new WriteBatcher({
    send: (command, options) => this.#propose(command, options),
    maxBytes: () => this.#link.maxBatchBytes,
  });
  readonly #ended = new AbortController();
  #leases = new AbortController();
  #isEnded = false;
  #closing: Promise<void> | undefined;

  constructor(settings: ClientSettings) {
    this.#timeoutMs = settings.requestTimeoutMs;
    this.#rereadToken = settings.rereadToken;
    this.#link = new ClusterLink(settings, {
      moved: () => {
        this.feed.moved();
        queries.moved();
      },
      reset: () => {
        for (const writes of this.#writes.values()) writes.session = undefined;
        this.feed.reset();
        const leases = this.#leases;
        this.#leases = new AbortController();
        this.#writes.get(undefined)?.failLeased(leasesLost());
        leases.abort(leasesLost());
      },
    });
    this.feed = new PollingFeed(this.#link);
    const queries = new RemoteQueries(this.#link, this.#ended.signal);
    this.queryFeed = queries;
    this.#reads = new CallBatcher(this.#link);
  }

  get maxRequestBytes(): number | undefined {
    return this.#link.maxRequestBytes;
  }

  get hasSeenLeader(): boolean {
    return this.#link.hasSeenLeader;
  }

  get sites(): SiteNames | undefined {
    return this.#link.sites;
  }

  get leasesValid(): AbortSignal {
    return this.#leases.signal;
  }

  propose(command: C, options?: WaitOptions): Promise<Proposed<R>> {
    return this.#batcher.propose(command, options) as Promise<Proposed<R>>;
  }

  async #propose(command: unknown, options?: WaitOptions): Promise<Proposed<R>> {
    if (options !== undefined) checkOptions('propose', options, WAIT);
    const call = this.#callOf(COMMAND, command, options);
    call.namesLease = namesLease(command as KvCommand);
    const reply = await this.#writesOf(laneOf(command)).add(call);
    const [result, index, term] = reply as readonly [R, number, number];
    return { result, index, term };
  }

  #writesOf(lane: string | undefined): CallBatcher {
    const known = this.#writes.get(lane);
    if (known !== undefined) return known;
    const open = (timeoutMs: number) =>
      this.#reads.add(
        new RemoteCall(this.#link.clock, OPEN, NO_BODY, timeoutMs),
      ) as Promise<OpenedSession>;
    const writes = new CallBatcher(this.#link, open);
    this.#writes.set(lane, writes);
    return writes;
  }

  read(query: Q, options?: ReadOptions): Promise<A> {
    try {
      if (options !== undefined) checkOptions('read', options, READ);
      const body: unknown[] = [query, options?.consistency];
      const report = reportIn(options);
      if (report !== undefined) body.push(report);
      return this.#reads.add(this.#callOf(QUERY, body, options)) as Promise<A>;
    } catch (error) {
      return Promise.reject(error);
    }
  }

  /**
   * Returns a proposer for each known member. Its reads go only to that member, are not retried,
   * and share no request with reads that wait for a leader.
   */
  eachMember(): readonly Proposer<C, R, Q, A>[] {
    return this.#link.endpoints.map((endpoint) => ({
      propose: (command, options) => this.propose(command, options),
      read: async (query, { consistency, signal, timeoutMs: waitMs = this.#timeoutMs } = {}) => {
        this.#ended.signal.throwIfAborted();
        const calls = [[QUERY, 0, encodeValue([query, consistency])] as const];
        const sent = this.#link.send({ waitMs, session: 0, floor: 0, calls }, endpoint);
        const replies = await sent.replies.finally(whenAborted(signal, sent.abort));
        const [kind, value] = replyIn(replies[0] as Uint8Array);
        if (kind === RETURNED) return value as A;
        if (kind !== DEFERRED) throw errorIn(value);
        const message = `${endpoint.url.origin} has no room for the answer`;
        throw new CoxswainError('ERR_QUEUE_FULL', message, { retryable: true });
      },
    }));
  }

  /** True if this header has the token that the client sends, or the one that it will send next. */
  isOwnToken(authorization: string | undefined): boolean {
    const digest = bearerDigest(authorization);
    const matches = (token: string | undefined) =>
      token !== undefined && secretDigest(token) === digest;
    return digest !== undefined && (matches(this.#link.token) || matches(this.#rereadToken?.()));
  }

  get closeSignal(): AbortSignal {
    return this.#ended.signal;
  }

  outage(): string | undefined {
    return this.#link.outage;
  }

  scanChannel(): ScanChannel {
    return new RemoteScan(this.#link, this.#ended.signal);
  }

  /** Like `ready`, but it gives up soon. False if no member with a leader has answered in time. */
  greetEach(options: WaitOptions): Promise<boolean> {
    const limits = { clock: this.#link.clock, closing: this.#ended.signal };
    const greet = (signal: AbortSignal) => this.#link.greetEach(signal);
    return withWaitOptions('connect', options, limits, greet).catch(() => false);
  }

  /** Resolves when a member has answered. Without `timeoutMs` it waits as long as that takes. */
  ready(options: WaitOptions): Promise<void> {
    let failure: CoxswainError | undefined;
    const limits = { clock: this.#link.clock, closing: this.#ended.signal, cause: () => failure };
    return withWaitOptions('connect', options, limits, async (signal) => {
      const refusals = new RefusalCount();
      for (let failures = 1; !signal.aborted; failures++) {
        try {
          return await this.#link.greet();
        } catch (error) {
          failure = error as CoxswainError;
          const isTransient = failure.retryable || isMemberFault(failure);
          if (!isTransient && refusals.add(failure, this.#link)) throw failure;
          // The next member needs no pause, and a wrong token must fail under fake timers too.
          if (!isTransient && failure.code === 'ERR_ACCESS_DENIED') continue;
        }
        const delays = this.#link.retryDelays;
        await pause(
          this.#link.clock,
          retryDelayMs(failures, delays, randomOf(this.#link.clock)),
          signal,
        );
      }
    }).catch((error: CoxswainError) => {
      throw error.code === 'ERR_TIMEOUT' && failure?.code === 'ERR_ACCESS_DENIED' ? failure : error;
    });
  }

  close(): Promise<void> {
    this.#closing ??= this.#close();
    return this.#closing;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.close();
  }

  async #close(): Promise<void> {
    this.#batcher.flush();
    const error = wasClosed('the client');
    const briefly = (work: () => unknown) =>
      withDeadline(
        { clock: this.#link.clock, ms: CLOSING_MS, late: () => wasClosed('the client') },
        work,
      ).catch(() => undefined);
    await briefly(() => this.feed.beginClosing());
    this.#isEnded = true;
    this.#ended.abort(error);
    this.feed.end();
    for (const writes of this.#writes.values()) writes.close(error);
    this.#reads.close(error);
    // A session that stays open expires by itself.
    const closing = [...this.#writes.values()].map(({ session }) => {
      if (session === undefined) return undefined;
      const { id, proof } = session;
      const calls = [[CLOSE, 0, NO_BODY] as const];
      const request = { waitMs: CLOSING_MS, session: id, proof, floor: 0, calls };
      return briefly(() => this.#link.send(request).replies);
    });
    await Promise.all(closing);
    this.#link.close();
  }

  #callOf(kind: number, value: unknown, options: WaitOptions | undefined): RemoteCall {
    const { signal, timeoutMs = this.#timeoutMs } = options ?? {};
    const outcome = 'not-applied';
    if (this.#isEnded) throw wasClosed('the client');
    if (signal?.aborted === true) {
      const details = { outcome, retryable: true, cause: signal.reason } as const;
      throw new CoxswainError('ERR_ABORTED', 'the signal was aborted before the call', details);
    }
    let body: Uint8Array;
    try {
      body = encodeValue(value);
    } catch (cause) {
      const message = `the call cannot be encoded: ${(cause as Error).message}`;
      throw new CoxswainError('ERR_COMMAND_ENCODING', message, { outcome, cause });
    }
    const refusal = this.#link.refusalOf(kind, body.length);
    if (refusal !== undefined) throw refusal;
    return new RemoteCall(this.#link.clock, kind, body, timeoutMs, signal);
  }
}

function leasesLost(): CoxswainError {
  const message = 'the cluster was restored from a backup, or was recreated, so leases have ended';
  return new CoxswainError('ERR_LEASE_LOST', message);
}

/** The command has not been validated, and may be one of another machine. */
function namesLease(command: KvCommand): boolean {
  if (command?.type !== 'write') return command?.type === 'renew' || command?.type === 'revoke';
  return Array.isArray(command.writes) && command.writes.some((each) => each?.lease !== undefined);
}
