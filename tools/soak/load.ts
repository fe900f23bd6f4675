// The calls of one process. Each is in its journal before it is made. They write to a fixed set of
// keys, so the data does not grow.
import { setTimeout } from 'node:timers/promises';
import { type CoxswainError, MachineError } from 'coxswain';
import type { JobHandle } from 'coxswain/cluster';
import type { KvClient } from 'coxswain/kv';
import type { HeldLock } from 'coxswain/services';
import { Random } from 'coxswain/testkit';
import { CallRecorder } from '../processes/calls.ts';
import { type CallDetails, type CallKind, type Journal, NAMESPACE, type Value } from './journal.ts';
import { LEDGER_ACCOUNTS, refusalOf } from './ledger.ts';
import type { ProcessSettings } from './messages.ts';
import type { SoakCluster } from './recorder.ts';

const STEP_PAUSE_MS = 400;
const PAYMENT_PAUSE_MS = 2500;
const LONGEST_BURST = 10;
/** The share of payments that throw halfway. */
const THROWING = 0.25;
const LOCK_PAUSE_MS = 4000;
const SCAN_PAUSE_MS = 20_000;
const JOB_PERIOD_MS = 3000;
const JOB_RECORD_MS = 30_000;
/** The lock and a run of the job take this long, so that some faults strike in their middle. */
const WORK_MS = 200;
const KEYS = 50;
const ACCOUNTS = [0, 1, 2, 3, 4, 5, 6, 7].map((number) => `accounts/${number}`);
const LOCK = 'report';
const FENCED_ATTEMPTS = 5;

export class Load {
  readonly #calls: CallRecorder<CallDetails>;
  readonly #cluster: SoakCluster;
  readonly #keys: KvClient<Value>;
  readonly #journal: Journal;
  readonly #random: Random;
  readonly #stopping = new AbortController();
  #watches = 0;
  #lastTimer = '';
  #running: Promise<unknown> | undefined;
  #job: JobHandle | undefined;
  #kept: HeldLock | undefined;

  constructor({ name, seed }: ProcessSettings, cluster: SoakCluster, journal: Journal) {
    this.#calls = new CallRecorder<CallDetails>(name, journal);
    this.#cluster = cluster;
    this.#keys = cluster.keys<Value>(NAMESPACE);
    this.#journal = journal;
    this.#random = new Random(seed, name);
  }

  start(): void {
    const steps = [
      () => Promise.all([this.#set(), this.#set(), this.#set()]),
      () => this.#command(),
      () => this.#transfer(),
      () => this.#setTimer(),
      () => this.#cancelTimer(),
      () => this.#call('send', (id) => this.#cluster.machines.recorder.send(id)),
      () => this.#watchBriefly(),
    ];
    this.#running = Promise.all([
      this.#repeat(STEP_PAUSE_MS, () => this.#random.pick(steps)()),
      this.#repeat(PAYMENT_PAUSE_MS, () => this.#payAloneThenInBurst()),
      this.#repeat(LOCK_PAUSE_MS, () => this.#workUnderLock()),
      this.#repeat(JOB_RECORD_MS, () => this.#deleteJobRecords()),
      this.#repeat(SCAN_PAUSE_MS, () => this.#scan()),
    ]);
    this.#cluster.consume('recorder', 'letter', (id) => this.#deliver(id));
    this.#job = this.#cluster.every('job', JOB_PERIOD_MS, async (dueAt) => {
      const value: Value = { id: this.#calls.begin({ kind: 'job-run' }), dueMs: dueAt.getTime() };
      await setTimeout(WORK_MS);
      const content = Buffer.from(JSON.stringify(value));
      return [{ namespace: NAMESPACE, key: 'job', content, contentType: 'application/json' }];
    });
  }

  async stop(): Promise<void> {
    this.#stopping.abort();
    await Promise.all([this.#running, this.#job?.stop(), this.#kept?.release()]);
  }

  async write(): Promise<void> {
    const codes = await Promise.all([this.#set(), this.#command(), this.#pay('payment', false)]);
    const failed = codes.filter((code) => code !== undefined);
    if (failed.length > 0) throw new Error(failed.join(', '));
  }

  async holdLock(): Promise<number> {
    this.#kept = await this.#acquire();
    return this.#kept.token;
  }

  /** It ignores `signal` and `remainingMs`, like a holder that was paused just after its check. */
  async useLock(): Promise<void> {
    const held = this.#kept as HeldLock;
    for (let attempt = 1; attempt <= FENCED_ATTEMPTS; attempt++) {
      const code = await this.#writeFenced(held);
      if (code === undefined || code === 'ERR_CONDITION') break;
    }
    this.#kept = undefined;
    await held.release();
  }

  async #repeat(pauseMs: number, step: () => Promise<unknown>): Promise<void> {
    const { signal } = this.#stopping;
    while (!signal.aborted) {
      await step();
      await setTimeout(this.#random.integer(pauseMs / 2, pauseMs * 1.5), 0, { signal }).catch(
        () => undefined,
      );
    }
  }

  #set(): Promise<unknown> {
    const key = `keys/${this.#random.integer(1, KEYS)}`;
    return this.#call('set', (id) => this.#keys.set(key, { id }));
  }

  #command(): Promise<unknown> {
    return this.#call('command', (id) => this.#cluster.machines.recorder.command(id));
  }

  async #payAloneThenInBurst(): Promise<void> {
    const pay = (kind: CallKind) => this.#pay(kind, this.#random.unit() < THROWING);
    await pay('payment');
    const length = this.#random.integer(2, LONGEST_BURST);
    if (this.#random.unit() < 0.5) await Promise.all(Array.from({ length }, () => pay('burst')));
  }

  #pay(kind: CallKind, throws: boolean): Promise<unknown> {
    const account = () => this.#random.integer(0, LEDGER_ACCOUNTS - 1);
    const order = { from: account(), to: account(), cents: this.#random.integer(1, 1000), throws };
    const pay = async (id: string) => {
      try {
        const payment = await this.#cluster.machines.ledger.pay({ id, ...order });
        this.#journal({ type: 'paid', payment });
      } catch (error) {
        if (!(error instanceof MachineError)) throw error;
        if (!throws || error.message !== refusalOf(id)) this.#fail(`payment ${id}`, error);
        // A transactional command that has thrown has changed nothing.
        throw Object.assign(error, { outcome: 'not-applied' });
      }
    };
    return this.#call(kind, pay, { throws });
  }

  #transfer(): Promise<unknown> {
    const [from, to] = this.#random.shuffle(ACCOUNTS) as [string, string];
    const amount = this.#random.integer(1, 1000);
    return this.#call('transaction', (id) =>
      this.#cluster.transaction(async (tx) => {
        const [debited, credited] = await Promise.all([
          tx.get<Value>(NAMESPACE, from),
          tx.get<Value>(NAMESPACE, to),
        ]);
        tx.set(NAMESPACE, from, { id, balance: (debited?.balance ?? 0) - amount });
        tx.set(NAMESPACE, to, { id, balance: (credited?.balance ?? 0) + amount });
      }),
    );
  }

  #setTimer(): Promise<unknown> {
    const delayMs = this.#random.integer(0, 8000);
    return this.#call('set-timer', (id) => {
      this.#lastTimer = id;
      return this.#cluster.machines.recorder.setTimer({ id, delayMs });
    });
  }

  /** The timer may have fired already, or have been cancelled. */
  #cancelTimer(): Promise<unknown> {
    const { recorder } = this.#cluster.machines;
    return this.#call('cancel-timer', (id) => recorder.cancelTimer({ id, timer: this.#lastTimer }));
  }

  async #deliver(id: string): Promise<string> {
    await setTimeout(WORK_MS);
    if (this.#random.unit() < 0.2) throw new Error('the recipient is busy');
    const receipt = this.#calls.nextId();
    this.#journal({ type: 'handled', id, receipt });
    return receipt;
  }

  /** One view of the events has no gap, whatever is added and deleted meanwhile. */
  async #scan(): Promise<void> {
    let last: number | undefined;
    try {
      for await (const [, { number }] of this.#cluster.scan('recorder', 'events')) {
        if (number !== (last ?? number - 1) + 1) throw new Error(`${number} follows ${last}`);
        last = number;
      }
    } catch (error) {
      this.#failUnlessTransient('a scan', error);
    }
  }

  /** Opens a watch and a live query that no other is equal to. Both must free what they hold. */
  async #watchBriefly(): Promise<void> {
    const { eventsAfter } = this.#cluster.machines.recorder;
    const signal = AbortSignal.timeout(STEP_PAUSE_MS);
    const watches = [
      this.#keys.watch({ prefix: `unused/${++this.#watches}/` }, { signal }),
      eventsAfter.watch(Number.MAX_SAFE_INTEGER - this.#watches, { signal }),
    ];
    const drain = async (watch: AsyncIterable<unknown>) => {
      for await (const _ of watch);
    };
    await Promise.all(watches.map(drain)).catch((error) => this.#fail('a short watch', error));
  }

  /** The record of each run stays for an hour, so without this the data would grow for as long. */
  async #deleteJobRecords(): Promise<void> {
    if (this.#cluster.node === undefined) return;
    const records = this.#cluster.keys('.jobs');
    try {
      for await (const { key } of records.list('job ')) {
        const dueMs = Date.parse(key.slice('job '.length));
        if (dueMs < Date.now() - JOB_RECORD_MS) await records.delete(key);
      }
    } catch (error) {
      // Another member may have deleted a record first.
      if ((error as CoxswainError).code === 'ERR_CONDITION') return;
      this.#failUnlessTransient('deleting the records of the job', error);
    }
  }

  async #workUnderLock(): Promise<void> {
    const held = await this.#acquire().catch((error) => {
      this.#failUnlessTransient('acquiring the lock', error);
    });
    if (held === undefined) return;
    await setTimeout(WORK_MS);
    await this.#writeFenced(held);
    await held.release();
  }

  async #acquire(): Promise<HeldLock> {
    const askedMs = Date.now();
    const held = await this.#cluster.locks.acquire(LOCK, { signal: this.#stopping.signal });
    this.#journal({ type: 'grant', token: held.token, askedMs });
    return held;
  }

  #writeFenced({ condition, token }: HeldLock): Promise<string | undefined> {
    const write = (id: string) => this.#keys.set('fenced', { id, token }, { condition });
    return this.#call('fenced-write', write, { token });
  }

  /** Resolves with the code of the error, if the call has failed. */
  async #call(
    kind: CallKind,
    make: (id: string) => Promise<unknown>,
    details?: Omit<CallDetails, 'kind'>,
  ): Promise<string | undefined> {
    return (await this.#calls.make({ ...details, kind }, make)).code;
  }

  #failUnlessTransient(what: string, error: unknown): void {
    const { code, outcome, retryable } = error as CoxswainError;
    if (!retryable && outcome !== 'unknown' && code !== 'ERR_LEASE_LOST') this.#fail(what, error);
  }

  #fail(what: string, error: unknown): void {
    if (this.#stopping.signal.aborted || this.#cluster.signal.aborted) return;
    this.#journal({ type: 'failure', message: `${what} has failed: ${error}` });
  }
}
