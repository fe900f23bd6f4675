// Follows the keys with a watch and with `live`, and each machine with a live query, for as long as
// the process runs. It copies what they deliver to the journal.
import { setTimeout } from 'node:timers/promises';
import { isDeepStrictEqual } from 'node:util';
import type { LiveKeys } from 'coxswain/cluster';
import { type Journal, type KeyVersion, NAMESPACE, type State, type Value } from './journal.ts';
import type { SoakCluster } from './recorder.ts';

const READ_PAUSE_MS = 1000;
const CATCH_UP_MS = 30_000;

type Stored = Omit<KeyVersion, 'value'> & { readonly content?: Value | undefined };

function toKeyVersion({ content, key, revision, version }: Stored): KeyVersion {
  return { key, version, revision, value: content as Value };
}

export async function readState(
  cluster: SoakCluster,
  consistency: 'linearizable' | 'local',
): Promise<State> {
  const { recorder } = cluster.machines;
  const keys: KeyVersion[] = [];
  for await (const stored of cluster.keys<Value>(NAMESPACE).list('', { consistency })) {
    keys.push(toKeyVersion(stored));
  }
  const events = await recorder.eventsAfter(0, { consistency });
  const ledger = await cluster.machines.ledger.statementAfter(0, { consistency });
  return { keys, events, ledger, pending: await recorder.pending(undefined, { consistency }) };
}

export class Observer {
  readonly #cluster: SoakCluster;
  readonly #journal: Journal;
  #live: LiveKeys<Value> | undefined;
  #revision = 0;
  #lastEvent = 0;
  #count = 0;

  constructor(cluster: SoakCluster, journal: Journal) {
    this.#cluster = cluster;
    this.#journal = journal;
  }

  /** The watch and the live query deliver every change that is made after this has resolved. */
  async start(): Promise<void> {
    const live = await this.#cluster.live<Value>(NAMESPACE);
    this.#live = live.on('change', (keys) => {
      if (keys.every((key) => live.get(key)?.balance === undefined)) return;
      const total = [...live].reduce((sum, [, { balance = 0 }]) => sum + balance, 0);
      this.#journal({ type: 'live', total });
    });
    this.#revision = await this.#cluster.keys(NAMESPACE).list('').revision();
    this.#lastEvent = await this.#cluster.machines.recorder.count();
    const lastPayment = await this.#cluster.machines.ledger.count();
    void this.#untilClosed('the watch', this.#watchKeys());
    void this.#untilClosed('the live query', this.#watchMachine());
    void this.#untilClosed('the live query of the ledger', this.#watchLedger(lastPayment));
  }

  /** Call it when nothing changes any more. If the process does not catch up, the judge says so. */
  async recordState(): Promise<void> {
    const { events, keys } = await readState(this.#cluster, 'linearizable');
    const values = Object.fromEntries(keys.map(({ key, value }) => [key, value]));
    const live = () => Object.fromEntries(this.#live ?? []);
    const hasCaughtUp = () =>
      keys.every(({ revision }) => revision <= this.#revision) &&
      events.every(({ number }) => number <= Math.min(this.#count, this.#lastEvent)) &&
      isDeepStrictEqual(live(), values);
    const endMs = performance.now() + CATCH_UP_MS;
    while (!hasCaughtUp() && performance.now() < endMs) await setTimeout(100);
    this.#journal({ type: 'state', live: live(), ...(await readState(this.#cluster, 'local')) });
  }

  async #watchKeys(): Promise<void> {
    const keys = this.#cluster.keys<Value>(NAMESPACE);
    for await (const event of keys.watch({ prefix: '' }, { after: this.#revision })) {
      const versions = event.versions.map(toKeyVersion);
      if (versions.length > 0) this.#journal({ type: 'watched', versions });
      this.#revision = event.revision;
    }
  }

  async #watchMachine(): Promise<void> {
    const { recorder } = this.#cluster.machines;
    for await (const count of recorder.count.watch()) {
      // A read that fails is made up for after the next change.
      const events = await recorder.eventsAfter(this.#lastEvent).catch(() => []);
      this.#journal({ type: 'events', count, events });
      this.#lastEvent = events.at(-1)?.number ?? this.#lastEvent;
      this.#count = count;
      await setTimeout(READ_PAUSE_MS);
    }
  }

  async #watchLedger(after: number): Promise<void> {
    const { count, statementAfter } = this.#cluster.machines.ledger;
    let last = after;
    for await (const watched of count.watch()) {
      const ledger = await statementAfter(last).catch(() => undefined);
      if (ledger !== undefined) this.#journal({ type: 'statement', watched, ledger });
      last = ledger?.count ?? last;
      await setTimeout(READ_PAUSE_MS);
    }
  }

  async #untilClosed(what: string, following: Promise<void>): Promise<void> {
    const end = await following.then(
      () => 'ended',
      (error) => `failed: ${error}`,
    );
    if (this.#cluster.signal.aborted) return;
    this.#journal({ type: 'failure', message: `${what} has ${end}` });
  }
}
