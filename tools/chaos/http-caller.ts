// One client over HTTP. It reads, writes and locks at random, and notes what it is told.
import { setTimeout } from 'node:timers/promises';
import type { ClusterClient } from '../../src/client/index.ts';
import { type Consistency, CoxswainError } from '../../src/index.ts';
import { KvClient } from '../../src/kv/index.ts';
import { Locks } from '../../src/services/index.ts';
import type { LockInput, Operation, Random, RegisterInput } from '../../src/testkit/index.ts';
import type { Figures } from './figures.ts';
import { type Key, Keys } from './keys.ts';
import { type Fate, NAMESPACE } from './messages.ts';
import type { Call } from './workload.ts';

export type LockCall = Operation<LockInput, boolean> & { readonly key: string };

/** The model of a lock has no expiry, so leases must outlast a round. */
export const TTL_MS = 180_000;
const WAIT_MS = 3000;
const KINDS = ['read', 'read', 'read', 'write', 'write', 'cas', 'try', 'queue'] as const;

/** What all clients of one round have been told. Each value and each owner is a new number. */
export class RoundRecord {
  readonly registers = new Keys();
  /** Few, so that clients contend for them. */
  readonly locks = new Keys(2);
  readonly history: Call[] = [];
  readonly lockHistory: LockCall[] = [];
  /** For each value, whether it was written. */
  readonly fates = new Map<number, Fate['outcome']>();
  /** The revision that wrote each value, by which a compare-and-set names it. */
  readonly revisions = new Map<number | null, number>([[null, 0]]);
  readonly prefix: string;
  #now = 1;

  constructor(round: number) {
    this.prefix = `${round}/`;
  }

  /** The logical time, which never repeats. */
  tick(): number {
    return this.#now++;
  }
}

export interface CallerParts {
  readonly name: string;
  readonly client: ClusterClient;
  readonly record: RoundRecord;
  readonly figures: Figures;
  readonly random: Random;
  readonly consistency: Consistency;
}

export class HttpCaller {
  readonly #parts: CallerParts;
  readonly #keys: KvClient<number>;
  readonly #locks: Locks;

  constructor(parts: CallerParts) {
    const { client } = parts;
    this.#parts = parts;
    this.#keys = new KvClient({ proposer: client, namespace: NAMESPACE });
    this.#locks = new Locks({ proposer: client, grants: client.feed, ttlMs: TTL_MS });
  }

  async callOnce(): Promise<void> {
    const { random, record } = this.#parts;
    const kind = random.pick(KINDS);
    if (kind === 'try') await this.#tryLock(record.locks.pick(random));
    else if (kind === 'queue') await this.#queueForLock(record.locks.pick(random));
    else if (kind === 'read') await this.#read(record.registers.pick(random));
    else await this.#write(record.registers.pick(random), kind === 'cas');
    await setTimeout(random.integer(0, 8));
  }

  async #read(register: Key): Promise<void> {
    const { consistency, figures, name: client, record } = this.#parts;
    const [key, callAt] = [record.prefix + register.name, record.tick()];
    try {
      const { content: output = null, revision = 0 } =
        (await this.#keys.get(key, { consistency })) ?? {};
      const times = { callAt, returnAt: record.tick() };
      record.history.push({
        client,
        key,
        input: { type: 'read' },
        ...times,
        outcome: 'ok',
        output,
      });
      record.revisions.set(output, revision);
      register.last = output;
      figures.reads++;
    } catch (error) {
      outcomeOf(error);
    }
  }

  async #write(register: Key, isConditional: boolean): Promise<void> {
    const { record } = this.#parts;
    const [key, value, from] = [record.prefix + register.name, record.tick(), register.last];
    const input: RegisterInput = isConditional
      ? { type: 'cas', from, to: value }
      : { type: 'write', value };
    const condition = isConditional ? { ifRevision: record.revisions.get(from) ?? 0 } : {};
    const call = await this.#command(register, async () => {
      try {
        record.revisions.set(value, (await this.#keys.set(key, value, condition)).revision);
        register.last = value;
        return true;
      } catch (error) {
        if (error instanceof CoxswainError && error.code === 'ERR_CONDITION') return false;
        throw error;
      }
    });
    record.history.push({ ...call, key, input });
    record.fates.set(value, call.output === false ? 'failed' : call.outcome);
  }

  /** Uses the commands themselves, because `Locks` hides their outcomes behind its retries. */
  async #tryLock(lock: Key): Promise<void> {
    const { client, record } = this.#parts;
    const [key, owner] = [`${NAMESPACE}/${record.prefix}try/${lock.name}`, record.tick()];
    let lease = 0;
    const acquired = await this.#command(lock, async () => {
      const claim = { type: 'acquire', lock: key, claim: `${owner}`, ttlMs: TTL_MS } as const;
      const { result } = await client.propose(claim);
      if (result.ok) lease = result.lease ?? 0;
      return result.ok;
    });
    record.lockHistory.push({ ...acquired, key, input: { type: 'acquire', owner } });
    if (acquired.output !== true) return;
    await this.#work();
    const revoke = async () => (await client.propose({ type: 'revoke', lease })).result.ok;
    const released = await this.#command(lock, revoke);
    record.lockHistory.push({ ...released, key, input: { type: 'release', owner } });
  }

  /** The release counts from the moment when the holder stops working, so no two may overlap. */
  async #queueForLock(lock: Key): Promise<void> {
    const { name: client, figures, record } = this.#parts;
    const [key, owner] = [`${NAMESPACE}/${record.prefix}queue/${lock.name}`, record.tick()];
    const done = { client, key, outcome: 'ok', output: true } as const;
    const work = async () => {
      const times = { callAt: owner, returnAt: record.tick() };
      record.lockHistory.push({ ...done, ...times, input: { type: 'acquire', owner } });
      await this.#work();
      const end = { callAt: record.tick(), returnAt: record.tick() };
      record.lockHistory.push({ ...done, ...end, input: { type: 'release', owner } });
      figures.queuedLocks++;
    };
    await this.#locks.run(key, work, { waitMs: WAIT_MS }).catch(outcomeOf);
  }

  /** A holder writes, so that it holds its lock for long enough to meet a second one. */
  #work(): Promise<void> {
    const { random, record } = this.#parts;
    return this.#write(record.registers.pick(random), false);
  }

  async #command(key: Key, send: () => Promise<boolean>) {
    const { figures, name: client, record } = this.#parts;
    const [callAt, calledAt] = [record.tick(), performance.now()];
    const { outcome, output } = await send().then(
      (answer) => ({ outcome: 'ok' as const, output: answer }),
      (error: unknown) => ({ outcome: outcomeOf(error), output: undefined }),
    );
    figures.commands[outcome]++;
    key.calls++;
    if (outcome === 'unknown') key.unknown++;
    if (outcome === 'ok') figures.confirmed(calledAt);
    return { client, callAt, returnAt: record.tick(), outcome, output };
  }
}

/** Throws an error that no fault explains. */
function outcomeOf(error: unknown): 'failed' | 'unknown' {
  if (!(error instanceof CoxswainError && error.retryable)) throw error;
  return error.outcome === 'not-applied' ? 'failed' : 'unknown';
}
