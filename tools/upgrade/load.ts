// The calls of one process. Each is in its journal before it is made, and writes a key of its own.
import { setTimeout } from 'node:timers/promises';
import { CallRecorder } from '../processes/calls.ts';
import {
  BOOKS,
  type BookName,
  type CallDetails,
  type CallKind,
  COUNTER,
  LOCAL,
  openJournal,
  SHARED,
} from './journal.ts';
import type { ProcessSettings } from './messages.ts';
import type { Service } from './open-service.ts';

const PAUSE_MS = 150;
/** Short enough for a member to keep its read lease. */
const READ_PAUSE_MS = 15;
const BURST = 24;
const JOB_PERIOD_MS = 1000;
/** A job whose process has lost its lock waits about 10 s for that lock to expire. */
const JOB_WAIT_MS = 15_000;
const ATTEMPTS = 3;

/** Resolves with false if it has failed for a reason that may pass, such as an election. */
type Step = (stage: string | undefined) => Promise<boolean>;

export class Load {
  readonly #settings: ProcessSettings;
  readonly #service: Service;
  readonly #steps: readonly Step[];
  readonly #journal: ReturnType<typeof openJournal>;
  readonly #calls: CallRecorder<CallDetails>;
  #isStopped = false;
  #running: Promise<void> | undefined;

  constructor(settings: ProcessSettings, service: Service) {
    this.#settings = settings;
    this.#service = service;
    this.#journal = openJournal(settings.journals, settings.name);
    this.#calls = new CallRecorder<CallDetails>(settings.name, this.#journal);
    this.#steps = this.#createSteps();
  }

  /** Workers also run a job of their own, and one that old and new workers share. */
  start(): void {
    const { member, name } = this.#settings;
    if (member === undefined) for (const job of ['all', name]) this.#schedule(job);
    if (this.#settings.build.readsByLease) void this.#keepReading();
    this.#running = (async () => {
      for (let turn = 0; !this.#isStopped; turn++) {
        await this.#steps[turn % this.#steps.length]?.(undefined);
        await setTimeout(PAUSE_MS);
      }
    })();
  }

  async stop(): Promise<void> {
    this.#isStopped = true;
    await this.#running;
  }

  /** Makes every kind of call, for the judge of this stage. */
  async check(stage: string): Promise<void> {
    const jobs: Step[] = this.#settings.member ? [] : [() => this.#waitForJob(stage)];
    for (const step of [...this.#steps, ...jobs]) {
      for (let attempt = 1; attempt <= ATTEMPTS; attempt++) if (await step(stage)) break;
    }
    const { build, site } = this.#settings;
    // The lone member of the other site proves nothing about leases.
    if (build.age === 'old' || !build.readsByLease || site !== 'eu') return;
    const reads = this.#service.node()?.metrics().counters.readsAnswered.lease ?? 0;
    this.#journal({ type: 'leases', reads });
  }

  /** A read may fail, as during an election. */
  async #keepReading(): Promise<void> {
    const { ledger } = this.#service;
    while (!this.#isStopped) {
      const reading = this.#sight(() => ledger.size(undefined, { consistency: 'lease' }));
      await Promise.allSettled([reading, setTimeout(READ_PAUSE_MS)]);
    }
  }

  async #sight(call: () => Promise<number>): Promise<void> {
    const { site } = this.#settings;
    const startMs = hostMs();
    const seen = { length: await call(), startMs, endMs: hostMs() };
    this.#journal({ type: 'sighting', site, ...seen });
  }

  #createSteps(): readonly Step[] {
    const { cluster, ledger } = this.#service;
    const count = (id: string) =>
      cluster.transaction(async (tx) => {
        const next = ((await tx.get<number>(LOCAL, COUNTER)) ?? 0) + 1;
        tx.set(LOCAL, COUNTER, next);
        tx.set(LOCAL, id, next);
      });
    const append = (id: string) => this.#sight(() => ledger.append(id));
    const appendV2: Step = (stage) => this.#call('append-v2', stage, (id) => ledger.appendV2(id));
    return [
      (stage) => this.#set('set', stage, SHARED),
      (stage) => this.#call('append', stage, append),
      ...BOOKS.map(
        (name): Step =>
          (stage) =>
            this.#enter(name, stage),
      ),
      (stage) => all(BURST, () => this.#set('burst', stage, SHARED)),
      (stage) => this.#call('transaction', stage, count, (id) => `${LOCAL}/${id}`),
      (stage) => this.#set('long-ttl', stage, LOCAL, '', 3_600_000),
      (stage) => this.#set('short-ttl', stage, LOCAL, '', 1000),
      ...(this.#settings.build.age === 'new' ? [appendV2] : []),
      (stage) => this.#deletePrefix(stage),
    ];
  }

  async #enter(name: BookName, stage: string | undefined): Promise<boolean> {
    const book = this.#service.book(name);
    // Until the conversion, such a command keeps its change, which all members must agree on.
    await book.spoil().catch(() => undefined);
    return all(3, () => this.#call(`enter-${name}`, stage, (id) => book.enter(id)));
  }

  #set(kind: CallKind, stage: string | undefined, namespace: string, prefix = '', ttlMs?: number) {
    const keys = this.#service.keys(namespace);
    const set = (id: string) =>
      ttlMs === undefined ? keys.set(prefix + id, id) : keys.set(prefix + id, id, { ttlMs });
    return this.#call(kind, stage, set, (id) => `${namespace}/${prefix}${id}`);
  }

  async #deletePrefix(stage: string | undefined): Promise<boolean> {
    const prefix = `deleted/${this.#calls.nextId()}/`;
    if (!(await all(3, () => this.#set('set', stage, SHARED, prefix)))) return false;
    const remove = () => this.#service.keys(SHARED).deletePrefix(prefix);
    return this.#call('delete-prefix', stage, remove, () => `${SHARED}/${prefix}`);
  }

  #schedule(job: string): void {
    this.#service.cluster.every(job, JOB_PERIOD_MS, (dueAt) => {
      const keyOf = (id: string) => `job/${job}/${dueAt.getTime()}/${id}`;
      const id = this.#calls.nextId();
      this.#calls.begin(
        { site: this.#settings.site, kind: 'job-run', key: `${LOCAL}/${keyOf(id)}` },
        id,
      );
      const content = Buffer.from(JSON.stringify(id));
      return [{ namespace: LOCAL, key: keyOf(id), content, contentType: 'application/json' }];
    });
  }

  #waitForJob(stage: string): Promise<boolean> {
    const prefix = `job/${this.#settings.name}/`;
    return this.#call('job-wait', stage, async () => {
      const sinceMs = Date.now();
      while (Date.now() < sinceMs + JOB_WAIT_MS) {
        await setTimeout(JOB_PERIOD_MS / 2);
        for await (const { key } of this.#service.keys(LOCAL).list(prefix)) {
          if (Number.parseInt(key.slice(prefix.length), 10) >= sinceMs) return;
        }
      }
      throw new Error(`no run was recorded in ${JOB_WAIT_MS} ms`);
    });
  }

  async #call(
    kind: CallKind,
    stage: string | undefined,
    make: (id: string) => Promise<unknown>,
    keyOf?: (id: string) => string,
  ): Promise<boolean> {
    const id = this.#calls.nextId();
    const details = { site: this.#settings.site, kind, key: keyOf?.(id), stage };
    const ending = await this.#calls.make(details, make, id);
    return ending.outcome === 'confirmed' || ending.code === 'ERR_VERSION_UNSUPPORTED';
  }
}

/** All processes of a host share this clock. */
function hostMs(): number {
  return Number(process.hrtime.bigint()) / 1e6;
}

/** Makes all calls in one tick. */
async function all(count: number, call: () => Promise<boolean>): Promise<boolean> {
  return (await Promise.all(Array.from({ length: count }, call))).every(Boolean);
}
