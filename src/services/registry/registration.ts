// Keeps one node in the registry for as long as its process runs, and registers it again after an
// outage that outlasted its lease. It also copies the operator's drain and weight into its own
// key, where views of 0.8.0 look for them.

import { randomUUID } from 'node:crypto';
import type { Clock, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  HostEmitter,
  outageOf,
  pause,
  randomOf,
  whenAborted,
  withWaitOptions,
} from '../../host/index.ts';
import type { KvProposer, KvVersion } from '../../kv/index.ts';
import { operatorKeyOf } from '../../kv/internal.ts';
import { checkOptions, WAIT } from '../../lib/check-arguments.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import { KeptLease } from '../locks/kept-lease.ts';
import type { NodeInfo } from './node-info.ts';
import {
  checkChanges,
  isDrainedByEdit,
  keyOf,
  type NodeChanges,
  type NodeRecord,
  type NodeRegistration,
  nodeOf,
  recordOf,
  withOverride,
} from './node-record.ts';
import { readOverride } from './operate-nodes.ts';
import type { ViewParts } from './service-view.ts';

/** The events of a `Registration`. */
export interface RegistrationEvents {
  /** The lease has expired, or may have. The node is being registered again. */
  lost: (error: CoxswainError) => void;
  /** The node is registered again. */
  again: (node: NodeInfo) => void;
  /**
   * A later process has registered the same id. This registration has ended for good: otherwise the
   * two processes would replace each other for ever.
   */
  replaced: (by: NodeInfo) => void;
}

export interface RegistrationParts extends ViewParts {
  readonly proposer: KvProposer;
  /** The registry has a machine, so it can watch keys. */
  readonly canWatch: boolean;
  /** The host's own clock, if there is one. */
  readonly given: Clock | undefined;
  /** All active registrations of this process. */
  readonly open: Set<Registration>;
  /** Aborts when the process begins to close. Its nodes are `draining` from then on. */
  readonly draining: AbortSignal;
}

/** A caller that waits until its change is stored in the registry. */
interface PendingUpdate {
  readonly change: number;
  resolve(): void;
  reject(error: unknown): void;
}

/** How long a caller waits for the cluster by default. */
const TIMEOUT_MS = 10_000;
const RETRIES = { firstMs: 50, maxMs: 5000 };

/**
 * A registered node, as returned by `ServiceRegistry.register`. It stays registered until
 * `deregister`, and registers again automatically if its lease is lost.
 */
export class Registration extends HostEmitter<RegistrationEvents> implements AsyncDisposable {
  readonly #parts: RegistrationParts;
  readonly #key: string;
  /** Distinguishes this process's writes from those of a later process with the same id. */
  readonly #process: string = randomUUID();
  readonly #over = new AbortController();
  /** The desired registration, and the number of its latest change. */
  #desired: NodeRegistration;
  #change = 1;
  /** The number of the change that the registry has stored; 0 if that is unknown. */
  #written = 0;
  /** The latest revision of the key that the watch has seen since the last write began. */
  #seen = 0;
  /** A drain from before version 18 of the keys. It outlasts the node's writes and its lease. */
  #isDrainedByEdit = false;
  readonly #waiting = new Set<PendingUpdate>();
  #node: NodeInfo | undefined;
  /** The revision of this process's last write; Infinity before the first. */
  #revision = Number.POSITIVE_INFINITY;
  #lease: KeptLease | undefined;
  /** The lease and the revision of the last write that was refused. */
  #refused: string | undefined;
  #isLost = false;
  #lastError: unknown;
  #wake: () => void = () => undefined;
  #revoked: Promise<void> | undefined;

  /**
   * Use `ServiceRegistry.register` instead.
   *
   * @internal
   */
  static async open(
    parts: RegistrationParts,
    node: NodeRegistration,
    options: WaitOptions,
  ): Promise<Registration> {
    checkOptions('register', options, WAIT);
    const registration = new Registration(parts, node);
    if (parts.canWatch) registration.#watchKeys();
    void registration.#reconcile();
    try {
      await registration.#confirmed('register', options);
    } catch (error) {
      void registration.deregister();
      throw error;
    }
    return registration;
  }

  private constructor(parts: RegistrationParts, node: NodeRegistration) {
    super();
    this.#parts = parts;
    this.#key = keyOf(node);
    this.#desired = { ...node };
    parts.open.add(this);
  }

  /** The node as the registry lists it, or last listed it. */
  get node(): NodeInfo {
    if (this.#node !== undefined) return this.#node;
    throw new CoxswainError('ERR_CLOSED', 'the node was not registered');
  }

  /** False while the lease is lost, and once the registration has ended. */
  get isRegistered(): boolean {
    return !this.#isLost && !this.#over.signal.aborted;
  }

  /**
   * Updates the registration. Omitted fields keep their values. An operator's drain or weight takes
   * precedence for as long as it lasts.
   *
   * Rejects with ERR_TIMEOUT after `timeoutMs`, by default 10,000, and with ERR_ABORTED. The change
   * is still made, as soon as the cluster is reachable. Rejects with ERR_CLOSED once the
   * registration has ended.
   */
  async update(changes: NodeChanges, options: WaitOptions = {}): Promise<void> {
    checkChanges(changes);
    checkOptions('update', options, WAIT);
    const given = Object.entries(changes).filter(([, value]) => value !== undefined);
    this.#desired = { ...this.#desired, ...Object.fromEntries(given) };
    this.#rewrite();
    await this.#confirmed('update', options);
  }

  /**
   * Marks the node as draining, so it gets no new calls. Wait for the calls in flight, and then
   * call `deregister`. Rejects like `update`.
   */
  drain(options: WaitOptions = {}): Promise<void> {
    return this.update({ state: 'draining' }, options);
  }

  /**
   * Removes the node from the registry. If the cluster is unreachable, it resolves when the lease
   * has expired. It never rejects.
   */
  deregister(): Promise<void> {
    this.#end('the node has deregistered');
    this.#revoked ??= this.#revoke();
    return this.#revoked;
  }

  /** Calls `deregister`, for `await using`. */
  [Symbol.asyncDispose](): Promise<void> {
    return this.deregister();
  }

  async #revoke(): Promise<void> {
    await this.#lease?.revoke();
    this.#parts.open.delete(this);
  }

  async #confirmed(call: string, options: WaitOptions): Promise<void> {
    const { clock } = this.#parts;
    const cause = () => outageOf(this.#parts.proposer) ?? this.#lastError;
    const limits = { clock, closing: this.#over.signal, cause };
    let waiting: PendingUpdate | undefined;
    const written = () => {
      return new Promise<void>((resolve, reject) => {
        waiting = { change: this.#change, resolve, reject };
        this.#waiting.add(waiting);
      });
    };
    try {
      const timeoutMs = options.timeoutMs ?? TIMEOUT_MS;
      await withWaitOptions(call, { ...options, timeoutMs }, limits, written);
    } finally {
      if (waiting !== undefined) this.#waiting.delete(waiting);
    }
  }

  /** The reconciliation loop: writes the desired registration whenever the stored one differs. */
  async #reconcile(): Promise<void> {
    const { signal } = this.#over;
    for (let failures = 0; !signal.aborted;) {
      try {
        while (this.#isOutdated && !signal.aborted) await this.#write();
        failures = 0;
        await this.#changed();
      } catch (error) {
        failures++;
        this.#failed(error);
        await pause(this.#parts.background, this.#delayMs(failures), signal);
      }
    }
  }

  get #isOutdated(): boolean {
    return this.#written !== this.#change || this.#seen > this.#revision;
  }

  #delayMs(failures: number): number {
    return retryDelayMs(failures, RETRIES, randomOf(this.#parts.clock));
  }

  /** Resolves when there is something to write. */
  #changed(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
      if (this.#isOutdated || this.#over.signal.aborted) resolve();
    });
  }

  #failed(error: unknown): void {
    this.#lastError = error;
    const { code, outcome, retryable } = error as Partial<CoxswainError>;
    if (code !== 'ERR_CONDITION' && retryable === false && outcome === 'not-applied') {
      for (const { reject } of this.#waiting) reject(error);
    }
  }

  async #write(): Promise<void> {
    const { kv } = this.#parts;
    const { signal } = this.#over;
    this.#written = 0;
    this.#seen = 0;
    const lease = await this.#leased();
    const present = await kv.get(this.#key, { signal });
    // An operator's command after this read also changes the node's key, or wakes the watch.
    const override = await readOverride(kv, this.#key, signal);
    if (this.#lease !== lease) return;
    const isOwn = present?.content?.process === this.#process;
    // After a restore, the key may be from an earlier process.
    if (present !== undefined && !isOwn && present.revision > this.#revision) {
      return this.#replacedBy(nodeOf(present, override));
    }
    if (isOwn) this.#isDrainedByEdit = isDrainedByEdit(present.content);
    const change = this.#change;
    const value = withOverride(this.#recordAfter(isOwn ? present : undefined), override);
    const ifRevision = present?.revision ?? 0;
    const revision = await this.#store(value, ifRevision, lease);
    const node = nodeOf({ key: this.#key, revision, content: value }, override);
    if (node === undefined || signal.aborted || this.#lease !== lease) return;
    this.#node = node;
    this.#revision = revision;
    this.#written = change;
    for (const each of this.#waiting) if (each.change <= change) each.resolve();
    if (!this.#isLost) return;
    this.#isLost = false;
    this.emit('again', node);
  }

  async #store(value: NodeRecord, ifRevision: number, lease: KeptLease): Promise<number> {
    const options = { ifRevision, lease: lease.id, signal: this.#over.signal };
    try {
      const { revision } = await this.#parts.kv.set(this.#key, value, options);
      return revision;
    } catch (thrown) {
      const error = thrown as CoxswainError;
      // If no other writer has changed the key since the last refusal, the lease has expired.
      if (error.code === 'ERR_CONDITION') {
        const attempt = `${lease.id} ${ifRevision}`;
        if (attempt === this.#refused && this.#lease === lease) this.#lose(error);
        this.#refused = attempt;
      }
      throw error;
    }
  }

  /** `own` is the present version of the key, if that names this process. */
  #recordAfter(own: KvVersion<NodeRecord> | undefined): NodeRecord {
    const { clock, draining } = this.#parts;
    // An edit of the first version would otherwise look like a later incarnation.
    const isKnown = own !== undefined && own.content?.registeredAt === this.#node?.registeredAt;
    const earlier = isKnown ? this.#node : own && nodeOf(own);
    const registeredAt = earlier?.registeredAt ?? Math.floor(clock.wallMs());
    const node = draining.aborted
      ? { ...this.#desired, state: 'draining' as const }
      : this.#desired;
    return {
      ...recordOf(node, { process: this.#process, registeredAt }),
      ...(earlier && { incarnation: earlier.incarnation }),
      ...(this.#isDrainedByEdit && { state: 'draining' }),
    };
  }

  /** Returns the current lease, or a new one. */
  async #leased(): Promise<KeptLease> {
    if (this.#lease !== undefined) return this.#lease;
    const { given, proposer, ttlMs } = this.#parts;
    const { signal } = this.#over;
    const lease = await KeptLease.grant(proposer, { ttlMs, clock: given, signal });
    this.#lease = lease;
    if (signal.aborted) void lease.revoke();
    whenAborted(lease.signal, () => {
      if (this.#lease === lease) this.#lose(lease.signal.reason);
    });
    return lease;
  }

  #lose(error: CoxswainError): void {
    // A lease that counts as lost here may still exist in the cluster. The next write then moves
    // the key to the new lease, without a visible gap.
    if (this.#lease?.signal.aborted === false) void this.#lease.revoke();
    this.#lease = undefined;
    this.#written = 0;
    const isNews = this.#node !== undefined && !this.#isLost && !this.#over.signal.aborted;
    if (isNews) this.#isLost = true;
    this.#wake();
    if (isNews) this.emit('lost', error);
  }

  /** The node's key may be taken over or deleted, and the operator's key may change. */
  #watchKeys(): void {
    void this.#guard(this.#key, (revision) => this.#saw(revision));
    void this.#guard(operatorKeyOf(this.#key), () => this.#rewrite());
  }

  async #guard(key: string, saw: (revision: number) => void): Promise<void> {
    const { background, kv } = this.#parts;
    const { signal } = this.#over;
    for (let failures = 1; !signal.aborted; failures++) {
      try {
        for await (const { versions } of kv.watch({ key }, { signal })) {
          failures = 1;
          saw(versions.at(-1)?.revision ?? 0);
        }
      } catch {
        // The next changes were compacted. One of them may have come from another writer.
        saw(Number.POSITIVE_INFINITY);
      }
      await pause(background, this.#delayMs(failures), signal);
    }
  }

  #saw(revision: number): void {
    this.#seen = Math.max(this.#seen, revision);
    this.#wake();
  }

  #rewrite(): void {
    this.#change++;
    this.#wake();
  }

  #replacedBy(node: NodeInfo | undefined): void {
    this.#end(`a later process has registered as ${this.#key}`);
    void this.deregister();
    if (node !== undefined) this.emit('replaced', node);
  }

  #end(message: string): void {
    if (this.#over.signal.aborted) return;
    this.#over.abort(new CoxswainError('ERR_CLOSED', message, { outcome: 'not-applied' }));
    this.#wake();
  }
}
