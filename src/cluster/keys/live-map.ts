// A namespace in memory, which follows every change.
//
// A `KeyFollower` lists the keys and delivers their changes. Each list goes into a new map, which
// is swapped in when it is complete. So readers never see half a state, or an earlier one of the
// same history. This file decides what the values are while the cluster is down, or has lost them.
import { randomUUID } from 'node:crypto';
import type { ReadOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { checkText, outageOf, pause, SCHEMA, withWaitOptions } from '../../host/index.ts';
import {
  MAX_READER_NAME,
  type ReaderReport,
  reportedKeys,
  withReport,
} from '../../http/internal.ts';
import { KvClient, type KvProposer, type KvVersion, orderedJsonValues } from '../../kv/index.ts';
import { FailureLog, isRefusal, KeyFollower, revisionQuery } from '../../kv/internal.ts';
import { isPlainObject, type Rules, TEXT, WAIT, withMethods } from '../../lib/check-arguments.ts';
import { textStart } from '../../lib/clip.ts';
import { isRecreated } from '../../lib/origin.ts';
import type { Backend } from '../backend.ts';
import { processName } from '../process-name.ts';
import { type CachedKeys, CacheFile } from './cache-file.ts';
import { CacheWriter } from './cache-writer.ts';
import { changedKeys, LiveEvents, observe } from './live-events.ts';
import type { LiveKeys, LiveOptions, LiveState } from './live-keys.ts';
import { LiveLoader } from './live-loader.ts';
import { LiveSchema, type SchemaOptions } from './live-schema.ts';
import { LiveValues } from './live-values.ts';
import { type MemberWithKeys, membersWithKeys } from './members-with-keys.ts';
import { type FallbackSource, planStart } from './start-plan.ts';
import { andThen, type MaybeAsync } from './value-schema.ts';

/** What all `LiveKeys` of one cluster share. */
export interface LiveContext {
  readonly backend: Backend;
  /** Ends the wait for the keys. */
  readonly closing: AbortSignal;
  /** Ends the following, after the host has drained. */
  readonly ended: AbortSignal;
  /** Those that find the cluster unavailable at present. */
  readonly failing: Set<Pick<LiveKeys<unknown>, 'state'>>;
  /** The last writes to the cache files of those that have ended. They never reject. */
  readonly saving: Set<Promise<void>>;
}

const HEARTBEAT_MS = 1000;
/** The wait for the cluster, if another namespace has already found it unavailable. */
const KNOWN_OUTAGE_MS = 300;
/** A worker waits this long for members to say whether they have keys. */
const SEARCH_MS = 2000;
const SOURCES = {
  member: 'the keys of a member that knows no leader',
  disk: "the keys on this member's disk",
  cache: 'its cache file',
  defaults: 'its defaults',
};
const RULES: Rules = {
  ...WAIT,
  codec: withMethods('encode', 'decode'),
  schema: SCHEMA,
  schemas: {
    accepted: 'an object with a schema for each key',
    accepts: (value) => isPlainObject(value) && !SCHEMA.accepts(value),
  },
  name: TEXT,
  cache: TEXT,
  defaults: { accepted: 'an object with a value for each key', accepts: isPlainObject },
};

type AnyLiveOptions<V, Out> = LiveOptions<V> & SchemaOptions<V, Out>;

interface Fallback<V, Out> extends Partial<Pick<CachedKeys<V>, 'birth' | 'confirmedAt'>> {
  readonly revision: number;
  readonly values: LiveValues<V, Out>;
}

/** `V` is a value as it is stored, and `Out` as readers get it. */
export class LiveMap<V, Out> extends LiveEvents implements LiveKeys<Out> {
  readonly #context: LiveContext;
  readonly #subject: string;
  readonly #reader: Pick<ReaderReport, 'id' | 'name' | 'namespace'>;
  readonly #clientOf: (proposer: KvProposer) => KvClient<V>;
  readonly #keys: KvClient<V>;
  readonly #cache: CacheFile<V> | undefined;
  readonly #writer: CacheWriter<V> | undefined;
  readonly #log: FailureLog;
  readonly #follower: KeyFollower<V>;
  readonly #schema: LiveSchema<V, Out>;
  readonly #loader: LiveLoader<V, Out>;
  #values = new LiveValues<V, Out>();
  #revision = 0;
  /** The instance ID of the cluster that the values are from. */
  #instanceId: string | undefined;
  /** Undefined until there are values. */
  #source: LiveState['source'] | undefined;
  #confirmedMs = Number.NEGATIVE_INFINITY;
  /** What the listeners of the state know. */
  #isStale = false;
  /** Is set while the cluster has lost the keys, and has no new ones. */
  #loss: CoxswainError | undefined;
  /** Ends the wait of `#start` for the next attempt. */
  #attempted: AbortController | undefined;

  static async open<V, Out>(
    context: LiveContext,
    namespace: string,
    options: AnyLiveOptions<V, Out>,
  ): Promise<LiveKeys<Out>> {
    const { backend, closing } = context;
    let live: LiveMap<V, Out> | undefined;
    const cause = () => (live ? live.#follower.failure : undefined) ?? outageOf(backend.proposer);
    const limits = { clock: backend.clock, closing, rules: RULES, cause };
    try {
      return await withWaitOptions('live', options, limits, async () => {
        const opened = new LiveMap(context, namespace, options);
        live = opened;
        await opened.#start();
        return opened;
      });
    } catch (error) {
      live?.close();
      throw error;
    }
  }

  private constructor(context: LiveContext, namespace: string, options: AnyLiveOptions<V, Out>) {
    const { clock, feed: machine, logger, proposer } = context.backend;
    super(logger);
    // The cache must not sort the fields of a value.
    const { cache, codec = orderedJsonValues<V>(), name } = options;
    this.#context = context;
    this.#subject = `live('${namespace}')`;
    if (name !== undefined) checkText('live: name', name, MAX_READER_NAME);
    this.#reader = {
      id: randomUUID(),
      namespace,
      name: name ?? textStart(processName(), MAX_READER_NAME),
    };
    this.#schema = new LiveSchema(options, namespace, clock);
    this.#clientOf = (proposer) => new KvClient({ proposer, machine, namespace, codec });
    this.#keys = this.#clientOf(proposer);
    this.#cache =
      cache === undefined ? undefined : new CacheFile(cache, namespace, codec, context.backend);
    this.#writer = this.#cache && new CacheWriter(this.#cache, logger);
    this.#log = new FailureLog(this.#subject, logger, clock);
    const parts = { subject: this.#subject, schema: this.#schema, cache: this.#cache };
    this.#loader = new LiveLoader({ ...parts, options, feed: machine, log: this.#log, logger });
    this.#follower = new KeyFollower('live', {
      client: this.#keys,
      prefix: '',
      clock,
      heartbeatMs: HEARTBEAT_MS,
      heartbeatOptions: (read) => this.#withReport(read),
      closing: context.ended,
      copy: {
        replace: (versions, revision) => this.#replace(versions, revision),
        apply: (versions, revision) => this.#apply(versions, revision),
        confirmed: (revision, atMs) => this.#confirmed(revision, atMs),
        failed: (error, sinceMs) => this.#failed(error, sinceMs),
      },
    });
    this.#follower.ended.addEventListener('abort', () => {
      context.failing.delete(this);
      context.backend.lives?.all.delete(this);
      this.#attempted?.abort();
      const saving: Promise<void> | undefined = this.#writer?.saving?.then(() => {
        context.saving.delete(saving as Promise<void>);
      });
      if (saving !== undefined) context.saving.add(saving);
    });
  }

  get(key: string): Out | undefined {
    return this.#values.shown.get(key);
  }

  has(key: string): boolean {
    return this.#values.shown.has(key);
  }

  get size(): number {
    return this.#values.shown.size;
  }

  [Symbol.iterator](): Iterator<[string, Out]> {
    return this.#values.shown[Symbol.iterator]();
  }

  toJSON(): Record<string, Out> {
    return Object.fromEntries(this.#values.shown);
  }

  get ageMs(): number {
    return this.#context.backend.clock.now() - this.#confirmedMs;
  }

  get state(): LiveState {
    const { error } = this.#log;
    const source = this.#source ?? 'disk';
    const state = { source, ageMs: this.ageMs, revision: this.#revision, ...(error && { error }) };
    const errors = [...this.#values.ignored].map(([key, each]) => [key, each.error] as const);
    return errors.length === 0 ? state : { ...state, ignored: Object.fromEntries(errors) };
  }

  close(): void {
    this.#follower.end(new CoxswainError('ERR_CLOSED', `${this.#subject} was closed`));
  }

  /** What the list of readers says about this one. */
  report(): ReaderReport {
    const { ignored } = this.#values;
    const { id, name, namespace } = this.#reader;
    return {
      id,
      name,
      namespace,
      source: this.#source ?? 'disk',
      revision: this.#revision,
      isStale: this.#log.error !== undefined,
      ignored: reportedKeys(ignored.keys()),
      ignoredCount: ignored.size,
    };
  }

  /** Resolves when there are values, from the cluster or from a fallback. */
  async #start(): Promise<void> {
    const { backend, failing } = this.#context;
    const follower = this.#follower;
    await this.#loader.ready;
    let waitMs = failing.size > 0 ? KNOWN_OUTAGE_MS : HEARTBEAT_MS;
    let members = failing.size > 0 ? this.#findMembers() : undefined;
    for (; this.#source === undefined; waitMs = HEARTBEAT_MS) {
      follower.ended.throwIfAborted();
      this.#attempted = new AbortController();
      await pause(backend.clock, waitMs, this.#attempted.signal);
      if (this.#source !== undefined || follower.ended.aborted) continue;
      // The search runs beside the wait for a leader, so that silent hosts add no delay.
      members ??= this.#findMembers();
      const [known] = failing;
      const failure = follower.failure ?? known?.state.error;
      if (failure === undefined) continue;
      await this.#fallBack(failure, members);
      members = undefined;
    }
    this.#isStale = this.#log.error !== undefined;
    if (!follower.ended.aborted) backend.lives?.all.add(this);
    // The heartbeats repeat the report, and log an outage.
    if (!this.#isStale) this.#introduce().catch(() => undefined);
    await this.#writer?.saving;
  }

  /** Enters the list of readers before the first heartbeat, and warns of a misspelt namespace. */
  async #introduce(): Promise<void> {
    const { logger, proposer } = this.#context.backend;
    const { namespace } = this.#reader;
    const read = this.#withReport({ consistency: 'local', signal: this.#follower.ended });
    const isEmpty = () => this.#values.stored.size + this.#values.ignored.size === 0;
    if (!isEmpty()) return void (await proposer.read(revisionQuery(namespace), read));
    const { more, namespaces = [] } = await proposer.read({ type: 'namespaces', limit: 10 }, read);
    const names = namespaces.map(({ name }) => name);
    if (names.length === 0 || names.includes(namespace) || !isEmpty()) return;
    const existing = `${names.join(', ')}${more ? ', and more' : ''}`;
    logger.warn({}, `${this.#subject} finds no keys; these namespaces exist: ${existing}`);
  }

  #withReport(read: ReadOptions): ReadOptions {
    return this.#source === undefined ? read : withReport(read, this.report());
  }

  /** The members whose stored keys this process can read without a leader, the best one first. */
  async #findMembers(maxMs = SEARCH_MS): Promise<readonly MemberWithKeys[]> {
    const { backend, failing } = this.#context;
    if (backend.hasStoredState)
      return [{ member: backend.proposer, revision: backend.feed.revision }];
    const areSilent = failing.size > 0 && outageOf(backend.proposer) === undefined;
    const ms = areSilent ? KNOWN_OUTAGE_MS : maxMs;
    const wait = { clock: backend.clock, ms, closing: this.#follower.ended };
    const members = backend.eachMember?.() ?? [backend.proposer];
    return membersWithKeys(members, this.#reader.namespace, wait);
  }

  /** Takes the values from the first fallback that has any, unless the cluster answers first. */
  async #fallBack(failure: unknown, members: Promise<readonly MemberWithKeys[]>): Promise<void> {
    const { clock, eachMember, hasStoredState } = this.#context.backend;
    const [hasLostKeys, isWorker] = [this.#loss !== undefined, eachMember !== undefined];
    const hasDefaults = this.#loader.defaults !== undefined;
    const situation = { failure, hasDefaults, hasLostKeys, hasStoredState, isWorker };
    const { otherwise, sources } = planStart(situation);
    for (const planned of sources) {
      const found = await this.#load(planned, members);
      if (this.#source !== undefined || this.#follower.ended.aborted) return;
      if (found === undefined) continue;
      const refusal = this.#loader.refusalOf(found.values);
      if (refusal !== undefined) {
        this.#log.note('required', 'cannot start while the cluster is unavailable', refusal);
        continue;
      }
      const { confirmedAt = Number.NEGATIVE_INFINITY } = found;
      const source = planned === 'later-disk' ? 'disk' : planned;
      this.#source = source;
      this.#values = found.values;
      this.#revision = found.revision;
      this.#instanceId = found.birth;
      this.#confirmedMs = clock.now() - Math.max(0, clock.wallMs() - confirmedAt);
      const name = SOURCES[isWorker && source === 'disk' ? 'member' : source];
      return this.#log.report('fallback', `starts from ${name}`, failure);
    }
    if (otherwise === 'reject') throw failure;
  }

  async #load(
    source: FallbackSource,
    members: Promise<readonly MemberWithKeys[]>,
  ): Promise<Fallback<V, Out> | undefined> {
    const loader = this.#loader;
    if (source === 'disk') return this.#readDisk(await members);
    if (source === 'later-disk') return this.#readLaterDisk(members);
    if (source === 'defaults') return loader.defaults && { revision: 0, values: loader.defaults };
    const cached = await loader.readCache();
    return cached && { ...cached, values: await loader.fromCache(cached) };
  }

  async #readLaterDisk(
    members: Promise<readonly MemberWithKeys[]>,
  ): Promise<Fallback<V, Out> | undefined> {
    // The next source reports a cache that cannot be read.
    const cached = await this.#cache?.read(1).catch(() => undefined);
    if (cached === undefined) return undefined;
    // With a cache at hand, only the first namespace waits long for members that are silent.
    const isKnownOutage = [...this.#context.failing].some((other) => other !== this);
    const search = isKnownOutage ? this.#findMembers(KNOWN_OUTAGE_MS) : members;
    const later = (await search).filter(({ revision }) => revision > cached.revision);
    const found = await this.#readDisk(later);
    // Behind a load balancer, another member may have answered by now.
    const isLater = found !== undefined && found.revision > cached.revision;
    return isLater && found.birth === cached.birth ? found : undefined;
  }

  async #readDisk(members: readonly MemberWithKeys[]): Promise<Fallback<V, Out> | undefined> {
    const read = { consistency: 'local', signal: this.#follower.ended } as const;
    for (const client of members.map(({ member }) => this.#clientOf(member))) {
      const versions = client.list('', read);
      try {
        const revision = await versions.revision();
        const values = await this.#loader.fromList({ versions, client, read });
        // A new member has applied nothing, which does not mean that the keys do not exist.
        if (revision > 0) return { revision, values, birth: this.#context.backend.feed.birth };
      } catch (error) {
        if (isRefusal(error)) throw error;
        this.#log.note('disk', "cannot read a member's keys", error);
      }
    }
    return undefined;
  }

  async #replace(versions: AsyncIterable<KvVersion<V>>, revision: number): Promise<void> {
    const { birth } = this.#context.backend.feed;
    const listed = { versions, client: this.#keys, read: { signal: this.#follower.ended } };
    const values = await this.#loader.fromList(listed, this.#source && this.#values);
    const former = await this.#lostKeys(values.listedCount > 0, revision);
    // A fallback may have started this reader during the list.
    for (const key of values.ignored.keys()) values.keep(key, [values, this.#values]);
    const refusal = this.#loader.refusalOf(values);
    if (refusal !== undefined) throw refusal;
    const changed = this.isObserved ? await changedKeys(this.#values.shown, values.shown) : [];
    this.#follower.ended.throwIfAborted();
    if (isRecreated(birth, this.#context.backend.feed.birth)) {
      throw new CoxswainError('ERR_COMPACTED', 'the cluster was recreated while it was listed');
    }
    if (former !== undefined) {
      const copy = this.#writer?.setAside(former);
      const message =
        `${this.#subject} now follows a cluster that was restored or recreated, and has ` +
        `${values.stored.size} keys in place of ${former.values.size}`;
      this.#context.backend.logger.warn({ formerKeys: copy }, message);
    }
    this.#values = values;
    this.#revision = revision;
    this.#instanceId = birth;
    this.#loss = undefined;
    this.#source = 'cluster';
    this.#writer?.changed(revision);
    this.announce(changed);
  }

  /**
   * Returns the last keys that this process or its cache has seen, if the cluster no longer has the
   * history that they are from. Throws ERR_WRONG_CLUSTER while it has no keys to replace them.
   */
  async #lostKeys(hasKeys: boolean, revision: number): Promise<CachedKeys<V> | undefined> {
    const isInMemory =
      this.#source === 'disk'
        ? this.#context.backend.eachMember !== undefined
        : this.#source === 'cluster' || this.#source === 'cache';
    // A cache that cannot be read is no loss, and is about to be replaced.
    const last = isInMemory ? this.#current() : await this.#cache?.read(1).catch(() => undefined);
    const [key] = last?.values.keys() ?? [];
    if (last === undefined || key === undefined) return undefined;
    const isOtherInstance = isRecreated(last.birth, this.#context.backend.feed.birth);
    const isLost = this.#loss !== undefined || revision < last.revision || isOtherInstance;
    const existed = !isLost && (await this.#existed(key, last.revision));
    // Without that history, an empty namespace is no proof of a loss, but is worth a copy.
    if (existed ?? hasKeys) return undefined;
    if (hasKeys || existed === undefined) return isInMemory ? last : this.#loader.readCache();
    const message =
      `the cluster was recreated, or restored from an old backup: it has no keys in this ` +
      `namespace, which had some at revision ${last.revision}. Restore a backup, or write a key`;
    this.#loss = new CoxswainError('ERR_WRONG_CLUSTER', message, { retryable: true });
    throw this.#loss;
  }

  /** Resolves with undefined if the cluster no longer stores that revision. */
  async #existed(key: string, revision: number): Promise<boolean | undefined> {
    try {
      const version = await this.#keys.get(key, { revision, signal: this.#follower.ended });
      if (version !== undefined || this.#loader.isRequired(key)) return true;
      // A key that an earlier release has required has kept its value since its deletion.
      const history = await this.#keys.history(key, { signal: this.#follower.ended });
      return history.some((each) => each.deleted && each.revision <= revision);
    } catch (error) {
      const { code } = error as CoxswainError;
      if (code === 'ERR_COMPACTED') return undefined;
      if (code === 'ERR_VERSION_RECORD') return true;
      throw error;
    }
  }

  /** The values of a transaction appear together, when the schema has checked them all. */
  #apply(versions: readonly KvVersion<V>[], revision: number): MaybeAsync<void> {
    return andThen(this.#schema.readAll(versions), (checked) => {
      if (this.#follower.ended.aborted) return;
      const { shown } = this.#values;
      const findChanged = this.isObserved ? observe(shown, versions) : undefined;
      for (const [at, version] of versions.entries()) {
        this.#loader.take(this.#values, version, checked[at] as KvVersion<Out>);
      }
      this.#revision = revision;
      this.#writer?.changed(revision);
      if (findChanged !== undefined) this.announce(findChanged());
    });
  }

  #confirmed(revision: number, atMs: number): void {
    this.#revision = Math.max(this.#revision, revision);
    this.#instanceId ??= this.#context.backend.feed.birth;
    this.#confirmedMs = atMs;
    this.#context.failing.delete(this);
    this.#log.recovered();
    this.#writer?.confirmed(this.#current());
    this.#attempted?.abort();
    this.#announceStaleness();
  }

  #failed(error: unknown, sinceMs: number): void {
    this.#attempted?.abort();
    if (error === this.#loss) {
      this.#log.report('loss', 'keeps its last values, because the cluster has lost them', error);
    } else if (this.#source !== undefined || !isRefusal(error)) {
      // A refusal at the start rejects the call, and needs no line.
      this.#log.failed(error, sinceMs);
    }
    const isOutage = this.#log.error === error && error !== this.#loss && !isRefusal(error);
    if (isOutage) this.#context.failing.add(this);
    else this.#context.failing.delete(this);
    this.#announceStaleness();
  }

  #announceStaleness(): void {
    if (this.#isStale === (this.#log.error !== undefined)) return;
    this.#isStale = !this.#isStale;
    this.announceState(this.state);
  }

  #current(): CachedKeys<V> {
    const { clock } = this.#context.backend;
    const confirmedAt = Math.max(0, Math.floor(clock.wallMs() - (clock.now() - this.#confirmedMs)));
    return {
      revision: this.#revision,
      confirmedAt,
      birth: this.#instanceId,
      values: this.#values.withoutDefaults(this.#loader.defaults),
    };
  }
}
