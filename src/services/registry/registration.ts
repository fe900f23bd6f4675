// Keeps one node in the registry for as long as its process runs, and registers it again after an
// outage that outlasted its lease.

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
import type { KvProposer } from '../../kv/index.ts';
import { checkOptions, WAIT } from '../../lib/check-arguments.ts';
import { retryDelayMs } from '../../lib/retry-delay.ts';
import { KeptLease } from '../locks/kept-lease.ts';
import type { NodeInfo } from './node-info.ts';
import {
  checkChanges,
  keyOf,
  type NodeChanges,
  type NodeRegistration,
  nodeOf,
  recordOf,
} from './node-record.ts';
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
  /** How often another writer may have changed the key. */
  #doubts = 0;
  readonly #waiting = new Set<PendingUpdate>();
  #node: NodeInfo | undefined;
  /** The revision of this process's last write; Infinity before the first. */
  #revision = Number.POSITIVE_INFINITY;
  #lease: KeptLease | undefined;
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
    if (parts.canWatch) void registration.#guard();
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
   * Updates the registration. Omitted fields keep their values.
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
    this.#change++;
    this.#wake();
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
    for (let failures = 0; !signal.aborted; ) {
      try {
        while (this.#written !== this.#change && !signal.aborted) await this.#write();
        failures = 0;
        await this.#changed();
      } catch (error) {
        failures++;
        this.#failed(error, failures);
        await pause(this.#parts.background, this.#delayMs(failures), signal);
      }
    }
  }

  #delayMs(failures: number): number {
    return retryDelayMs(failures, RETRIES, randomOf(this.#parts.clock));
  }

  /** Resolves when there is something to write. */
  #changed(): Promise<void> {
    return new Promise((resolve) => {
      this.#wake = resolve;
      if (this.#written !== this.#change || this.#over.signal.aborted) resolve();
    });
  }

  #failed(error: unknown, failures: number): void {
    this.#lastError = error;
    const { code, outcome, retryable } = error as Partial<CoxswainError>;
    if (code === 'ERR_CONDITION') {
      // Another writer has changed the key, which the next attempt will see. If that one fails too,
      // the lease has expired.
      if (failures > 1) this.#lose(error as CoxswainError);
    } else if (retryable === false && outcome === 'not-applied') {
      for (const { reject } of this.#waiting) reject(error);
    }
  }

  async #write(): Promise<void> {
    const { kv } = this.#parts;
    const { signal } = this.#over;
    const doubts = this.#doubts;
    const lease = await this.#leased();
    const present = await kv.get(this.#key, { signal });
    if (this.#lease !== lease) return;
    const isOwn = present?.content?.process === this.#process;
    // After a restore, the key may be from an earlier process.
    if (present !== undefined && !isOwn && present.revision > this.#revision) {
      return this.#replacedBy(nodeOf(present));
    }
    const change = this.#change;
    const earlier = isOwn ? present.content?.registeredAt : undefined;
    const registeredAt = earlier ?? Math.floor(this.#parts.clock.wallMs());
    const record = recordOf(this.#desired, { process: this.#process, registeredAt });
    const { incarnation = present?.revision } = present?.content ?? {};
    const value = isOwn && incarnation !== undefined ? { ...record, incarnation } : record;
    const ifRevision = present?.revision ?? 0;
    const { revision } = await kv.set(this.#key, value, { ifRevision, lease: lease.id, signal });
    const node = nodeOf({ key: this.#key, revision, content: value });
    if (node === undefined || signal.aborted || this.#lease !== lease) return;
    this.#node = node;
    this.#revision = revision;
    this.#written = doubts === this.#doubts ? change : 0;
    for (const each of this.#waiting) if (each.change <= change) each.resolve();
    if (!this.#isLost) return;
    this.#isLost = false;
    this.emit('again', node);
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

  /** Watches the key for other writers: a later process may take it over, or it may be deleted. */
  async #guard(): Promise<void> {
    const { background, kv } = this.#parts;
    const { signal } = this.#over;
    for (let failures = 1; !signal.aborted; failures++) {
      try {
        for await (const { versions } of kv.watch({ key: this.#key }, { signal })) {
          failures = 1;
          if (versions.at(-1)?.content?.process !== this.#process) this.#doubt();
        }
      } catch {
        // The next changes were compacted. One of them may have come from another writer.
        this.#doubt();
      }
      await pause(background, this.#delayMs(failures), signal);
    }
  }

  #doubt(): void {
    this.#doubts++;
    this.#written = 0;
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
