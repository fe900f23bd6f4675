// Sends writes to the primary of several PostgreSQL servers, and reads to its standbys.
//
// A standby always lags a little. For read-your-writes consistency, each write returns a token: the
// WAL position at which it ends. A standby serves a read with this token only if it has replayed
// that position.
import type { Clock } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { systemClock } from '../../host/index.ts';
import {
  CLOCK,
  checkArgument,
  checkOptions,
  FUNCTION,
  isObject,
  type Rule,
  type Rules,
  wholeNumber,
  withMethods,
} from '../../lib/check-arguments.ts';
import { reasonOf } from '../../lib/error-helpers.ts';
import type { PgClient } from '../postgres/from-pg.ts';
import {
  includes,
  isLater,
  parseToken,
  type ServerState,
  type WalPosition,
  writeToken,
} from '../postgres/wal-position.ts';
import { sqlStateOf } from '../shared/database-error.ts';
import type { HostPool, HostWork } from './host-transaction.ts';
import { type FoundServer, ServerLink } from './server-link.ts';
import { WalSamples } from './wal-samples.ts';

/** Options for `ReadWriteRouter`. */
export interface ReadWriteRouterOptions<Client extends PgClient> {
  /**
   * A `pg.Pool` for the primary and one for each standby, in any order. The router finds out which
   * server is the primary, and finds the new one after a failover.
   */
  readonly servers: readonly HostPool<Client>[];
  /** The default for the `maxStalenessMs` of reads. Default: no limit. */
  readonly maxStalenessMs?: number | undefined;
  /** The timeout after which a silent server counts as unreachable, in ms. Default 2000. */
  readonly answerMs?: number | undefined;
  /** Default: the system's. */
  readonly clock?: Clock | undefined;
}

/**
 * An object of yours for each user, such as the session of a web request. The router keeps the
 * token of the last write in it, so that reads with the same object see that write.
 */
export interface DatabaseSession {
  databaseToken?: string | undefined;
}

/** Options for `ReadWriteRouter.write`. */
export interface RoutedWriteOptions {
  readonly session?: DatabaseSession | undefined;
}

/** The freshness that a read requires. Without any, a standby may serve it however much it lags. */
export interface RoutedReadOptions {
  /** The read sees the write that returned this token, and all earlier ones. */
  readonly token?: string | undefined;
  /** The read sees the last write with this session. */
  readonly session?: DatabaseSession | undefined;
  /** The read sees every write that was committed at least this long before the call, in ms. */
  readonly maxStalenessMs?: number | undefined;
}

/** The result of `ReadWriteRouter.write`. */
export interface RoutedWrite<T> {
  readonly value: T;
  /** Pass it to `read`, in any process. */
  readonly token: string;
}

const SERVERS: Rule = {
  accepted: 'a list of pools',
  accepts: (value) => Array.isArray(value) && value.length > 0,
};
const OPTIONS: Rules = {
  servers: SERVERS,
  maxStalenessMs: wholeNumber(0),
  answerMs: wholeNumber(1),
  clock: CLOCK,
};
const TOKEN: Rule = {
  accepted: "a token that 'write' has returned",
  accepts: (value) => typeof value === 'string' && parseToken(value) !== undefined,
};
const SESSION: Rule = {
  accepted: 'an object, of which only the router sets databaseToken',
  accepts: (value) => {
    const token: unknown = isObject(value) ? Reflect.get(value, 'databaseToken') : null;
    return token === undefined || TOKEN.accepts(token);
  },
};
const WRITE: Rules = { session: SESSION };
const READ: Rules = { session: SESSION, token: TOKEN, maxStalenessMs: wholeNumber(0) };

/**
 * Sends writes to a PostgreSQL primary and reads to its standbys, with read-your-writes
 * consistency. It finds the new primary after a failover.
 *
 * ```js
 * const router = new ReadWriteRouter({ servers: [primary, standby] });
 * const { token } = await router.write((client) => client.query('delete from orders'));
 * await router.read((client) => client.query('select * from orders'), { token });
 * ```
 */
export class ReadWriteRouter<Client extends PgClient> {
  readonly #servers: readonly ServerLink<Client>[];
  readonly #clock: Clock;
  readonly #maxStalenessMs: number | undefined;
  readonly #samples = new WalSamples();
  #primary: ServerLink<Client> | undefined;
  /** The latest timeline of a primary. A former primary that is started again has an older one. */
  #timeline = 0;
  #search: { readonly askedAt: number; readonly found: Promise<ServerState> } | undefined;
  #hasSearched = false;
  #turn = 0;

  constructor(options: ReadWriteRouterOptions<Client>) {
    checkOptions('new ReadWriteRouter', options, OPTIONS);
    const { answerMs = 2000, clock = systemClock, maxStalenessMs, servers } = options;
    checkArgument('new ReadWriteRouter: servers', servers, SERVERS);
    for (const [at, pool] of servers.entries()) {
      const name = `new ReadWriteRouter: servers[${at}]`;
      checkArgument(name, pool, withMethods('connect', 'on', 'listenerCount'));
    }
    this.#clock = clock;
    this.#maxStalenessMs = maxStalenessMs;
    this.#servers = servers.map((pool) => new ServerLink(pool, clock, answerMs));
  }

  /**
   * Runs `work` in a transaction on the primary, once, and commits it. If `work` rejects, nothing
   * is written, and its error is passed on. The `outcome` of any other error says whether the
   * transaction may have been committed.
   */
  async write<T>(
    work: HostWork<Client, T>,
    options: RoutedWriteOptions = {},
  ): Promise<RoutedWrite<T>> {
    checkArgument('write: work', work, FUNCTION);
    checkOptions('write', options, WRITE);
    const { client, server } = await this.#beginWriting();
    const { askedAt, state, value } = await server.commit(client, work);
    this.#learn(server, state, askedAt);
    keepToken(options.session, state);
    return { value, token: writeToken(state) };
  }

  async #beginWriting(): Promise<{ client: Client; server: ServerLink<Client> }> {
    let reason = '';
    // Nothing has been written while a transaction begins, so another server can be tried.
    for (let attempts = 0; attempts < 2; attempts++) {
      if (this.#primary === undefined) await this.#findPrimary();
      const server = this.#primary;
      if (server === undefined) continue;
      try {
        const client = await server.beginWriting();
        if (client !== undefined) return { client, server };
        reason = `${server.label}: it is read-only`;
      } catch (error) {
        reason = reasonOf(error);
      }
      if (this.#primary === server) this.#primary = undefined;
    }
    throw unavailable(`no server accepts writes: ${reason}`);
  }

  /**
   * Runs `work` in a read-only transaction: on a standby if that is fresh enough, otherwise on the
   * primary. If the server fails meanwhile, `work` is called again with another one.
   */
  async read<T>(work: HostWork<Client, T>, options: RoutedReadOptions = {}): Promise<T> {
    checkArgument('read: work', work, FUNCTION);
    checkOptions('read', options, READ);
    const needs = await this.#needsOf(options);
    const reasons: string[] = [];
    for (const server of this.#order()) {
      const result = await this.#readFrom(server, needs, work);
      if (typeof result === 'string') {
        reasons.push(result);
        continue;
      }
      // After a failover, no standby can prove that it has a write from the earlier timeline.
      const { timeline } = parseToken(options.session?.databaseToken ?? '') ?? result.state;
      if (result.state.isPrimary && timeline < result.state.timeline) {
        keepToken(options.session, result.state);
      }
      return result.value;
    }
    throw unavailable(`no server can serve the read: ${reasons.join('; ')}`);
  }

  /**
   * Returns the positions that a standby must have replayed; undefined if only the primary will do.
   */
  async #needsOf(options: RoutedReadOptions): Promise<readonly WalPosition[] | undefined> {
    const { maxStalenessMs = this.#maxStalenessMs, session, token } = options;
    const tokens = [token ?? [], session?.databaseToken ?? []].flat();
    const needs = tokens.flatMap((each) => parseToken(each) ?? []);
    if (this.#primary === undefined) {
      const search = this.#findPrimary().catch(() => undefined);
      if (!this.#hasSearched) await search;
    }
    if (maxStalenessMs === undefined) return needs;
    const fresh = await this.#findPositionAt(
      this.#clock.now() - maxStalenessMs,
      maxStalenessMs / 2,
    );
    return fresh === undefined ? undefined : [...needs, fresh];
  }

  /** Returns the primary's WAL position at this time or later. */
  async #findPositionAt(timeMs: number, renewMs: number): Promise<WalPosition | undefined> {
    const sampled = this.#samples.since(timeMs);
    const isCurrent = this.#samples.since(timeMs + renewMs) !== undefined;
    if (sampled !== undefined && isCurrent) return sampled;
    const queried = this.#findPrimary(timeMs).catch(() => undefined);
    return sampled ?? queried;
  }

  /**
   * Returns the servers in the order in which they are tried: a standby, the primary, all others.
   */
  #order(): readonly ServerLink<Client>[] {
    const primary = this.#primary;
    const others = this.#servers.filter((server) => server !== primary);
    const at = this.#turn++ % Math.max(others.length, 1);
    const turned = restingLast([...others.slice(at), ...others.slice(0, at)]);
    const [first = [], ...rest] = turned;
    return restingLast([first, primary ?? [], rest].flat());
  }

  /** Returns the reason if this server cannot serve the read. */
  async #readFrom<T>(
    server: ServerLink<Client>,
    needs: readonly WalPosition[] | undefined,
    work: HostWork<Client, T>,
  ): Promise<{ readonly value: T; readonly state: ServerState } | string> {
    const askedAt = this.#clock.now();
    const opened = await server.beginReading(server === this.#primary).catch(reasonOf);
    if (typeof opened === 'string') return opened;
    const { client, state } = opened;
    if (!this.#canServe(state, needs)) {
      await server.undo(client);
      return `${server.label}: ${state.isPrimary ? FORMER : 'it is a standby and too old'}`;
    }
    this.#learn(server, state, askedAt);
    try {
      const value = await work(client);
      await server.undo(client);
      return { value, state };
    } catch (error) {
      const isConnected = await server.undo(client);
      // A standby cancels a query that reads rows which the primary has removed since.
      const isCancelled = !state.isPrimary && sqlStateOf(error) === '40001';
      if (isConnected && !isCancelled) throw error;
      return `${server.label}: ${reasonOf(error)}`;
    }
  }

  #canServe(state: ServerState, needs: readonly WalPosition[] | undefined): boolean {
    if (!state.isPrimary) return needs?.every((need) => includes(state, need)) === true;
    const timelines = (needs ?? []).map(({ timeline }) => timeline);
    return state.timeline >= Math.max(this.#timeline, ...timelines);
  }

  #learn(server: ServerLink<Client>, state: ServerState, askedAt: number): void {
    if (!state.isPrimary || state.timeline < this.#timeline) return;
    this.#primary = server;
    this.#timeline = state.timeline;
    this.#samples.add(askedAt, state);
  }

  /** Queries all servers for their roles, or joins a round that began at `timeMs` or later. */
  #findPrimary(timeMs = Number.NEGATIVE_INFINITY): Promise<ServerState> {
    const current = this.#search;
    if (current !== undefined && current.askedAt >= timeMs) return current.found;
    const askedAt = this.#clock.now();
    const found = this.#queryRoles(askedAt).finally(() => {
      this.#hasSearched = true;
      if (this.#search?.found === found) this.#search = undefined;
    });
    this.#search = { askedAt, found };
    return found;
  }

  async #queryRoles(askedAt: number): Promise<ServerState> {
    const reasons: string[] = [];
    const found: (FoundServer & { readonly server: ServerLink<Client> })[] = [];
    const query = async (server: ServerLink<Client>) => {
      const result = await server.find().catch(reasonOf);
      if (typeof result === 'string') reasons.push(result);
      else found.push({ ...result, server });
    };
    await Promise.all(this.#servers.map(query));
    const [first] = found;
    const unrelated = found.find(({ system }) => system !== first?.system);
    if (first !== undefined && unrelated !== undefined) {
      const labels = `${first.server.label} and ${unrelated.server.label}`;
      throw refused(`${labels} are not copies of the same server`);
    }
    const primaries = found
      .filter(({ state }) => state.isPrimary && state.timeline >= this.#timeline)
      .sort((one, other) => other.state.timeline - one.state.timeline);
    const [best, second] = primaries;
    if (best === undefined) {
      const others = found.map(({ server, state }) => {
        return `${server.label}: ${state.isPrimary ? FORMER : 'it is a standby'}`;
      });
      throw unavailable(`no server is the primary: ${[...reasons, ...others].join('; ')}`);
    }
    const isSplit = second?.state.timeline === best.state.timeline;
    if (isSplit && second.startedAt !== best.startedAt) {
      const labels = `${best.server.label} and ${second.server.label}`;
      throw refused(`${labels} are both primaries, on the same timeline; stop one of them`);
    }
    this.#learn(best.server, best.state, askedAt);
    return best.state;
  }
}

const FORMER = 'it was the primary before a failover';

function restingLast<Server extends { readonly isResting: boolean }>(
  servers: readonly Server[],
): readonly Server[] {
  return [
    ...servers.filter(({ isResting }) => !isResting),
    ...servers.filter(({ isResting }) => isResting),
  ];
}

/** Of two concurrent writes, the session keeps the token of the later commit. */
function keepToken(session: DatabaseSession | undefined, position: WalPosition): void {
  if (session === undefined) return;
  const kept = parseToken(session.databaseToken ?? '');
  if (kept === undefined || isLater(position, kept)) session.databaseToken = writeToken(position);
}

function unavailable(message: string): CoxswainError {
  return new CoxswainError('ERR_DATABASE', message, { outcome: 'not-applied', retryable: true });
}

function refused(message: string): CoxswainError {
  return new CoxswainError('ERR_DATABASE', message, { outcome: 'not-applied' });
}
