// The rounds of clients over HTTP, which are those from `coxswain/client`.

import type { ClusterClient } from '../../src/client/index.ts';
import { createClient } from '../../src/client/internal.ts';
import type { Consistency } from '../../src/index.ts';
import { KvClient } from '../../src/kv/index.ts';
import { models, Random } from '../../src/testkit/index.ts';
import type { Figures } from './figures.ts';
import { HttpCaller, RoundRecord, TTL_MS } from './http-caller.ts';
import { judgeHistory, judgeNumbers } from './judge.ts';
import { NAMESPACE, tokenOf } from './messages.ts';
import { becomes, type Trial } from './rounds.ts';
import type { Site } from './site.ts';

/** Most outages are shorter, but some commands must end with an unknown outcome. */
export const CALL_TIMEOUT_MS = 4000;
const PATIENTLY = { timeoutMs: 60_000 };

/** With `connect`, the clients are the site's own, and `urls` are whatever that takes. */
export type HttpSite = Pick<Site, 'find' | 'findings' | 'urls'> &
  (Pick<Site, 'secret'> | { connect(urls: readonly string[]): ClusterClient });

export class HttpTrial implements Trial {
  readonly #site: HttpSite;
  readonly #figures: Figures;
  readonly #seed: number;
  readonly #consistency: Consistency;
  #record = new RoundRecord(0);
  #callers: Promise<void>[] = [];
  #isRunning = false;

  constructor(site: HttpSite, figures: Figures, seed: number, consistency: Consistency) {
    this.#site = site;
    this.#figures = figures;
    this.#seed = seed;
    this.#consistency = consistency;
  }

  start(count: number): void {
    this.#isRunning = true;
    this.#record = new RoundRecord(this.#figures.rounds);
    this.#figures.begin();
    this.#callers = Array.from({ length: count }, (_, at) => this.#live(at));
  }

  async stop(): Promise<void> {
    this.#isRunning = false;
    this.#figures.end();
    await Promise.all(this.#callers);
  }

  async isCalm(): Promise<boolean> {
    for (const [at, url] of this.#site.urls.entries()) {
      const client = this.#connect('app', [url]);
      const keys = new KvClient({ proposer: client, namespace: NAMESPACE });
      const accepts = () => keys.set('calm', at).then(Boolean, () => false);
      const isWell = await becomes(this.#site, accepts, () => `${url} does not accept a write`);
      await client.close();
      if (!isWell) return false;
    }
    return true;
  }

  async judge(): Promise<void> {
    await this.#contend();
    const { fates, history, lockHistory, prefix } = this.#record;
    const client = this.#connect('admin', this.#site.urls);
    const keys = new KvClient<number>({ proposer: client, namespace: NAMESPACE });
    const numbers: number[] = [];
    let revision = 0;
    for await (const { key } of keys.list(prefix, PATIENTLY)) {
      const versions = await keys.history(key, { limit: 10_000, ...PATIENTLY });
      numbers.push(...versions.map(({ content }) => content ?? 0));
      ({ revision } = await keys.delete(key, PATIENTLY));
    }
    // The state must not grow from round to round.
    if (revision > 0) await client.propose({ type: 'compact', revision }, PATIENTLY);
    await client.close();
    const verdicts = [
      { finding: judgeNumbers(fates, { numbers }), undecided: 0 },
      await judgeHistory('register', history, models.register()),
      await judgeHistory('lock', lockHistory, models.lock()),
    ];
    this.#figures.lockCalls += lockHistory.length;
    for (const { finding, undecided } of verdicts) {
      this.#figures.undecided += undecided;
      if (finding !== undefined) this.#site.find(finding);
    }
  }

  /** Random calls overlap only by chance. Here, one client asks for a lock that another holds. */
  async #contend(): Promise<void> {
    const record = this.#record;
    const key = `${NAMESPACE}/${record.prefix}contended`;
    await using first = this.#connect('app', this.#site.urls);
    await using second = this.#connect('app', this.#site.urls);
    const leases: number[] = [];
    for (const [name, client] of Object.entries({ first, second })) {
      const owner = record.tick();
      const claim = { type: 'acquire', lock: key, claim: `${owner}`, ttlMs: TTL_MS } as const;
      const { result } = await client.propose(claim, PATIENTLY);
      const call = { client: name, key, callAt: owner, returnAt: record.tick() };
      const input = { type: 'acquire', owner } as const;
      record.lockHistory.push({ ...call, input, outcome: 'ok', output: result.ok });
      if (result.ok && result.lease !== undefined) leases.push(result.lease);
    }
    for (const lease of leases) await first.propose({ type: 'revoke', lease }, PATIENTLY);
  }

  /** Every other client knows only one member, so that followers and deposed leaders get calls. */
  async #live(number: number): Promise<void> {
    const { urls } = this.#site;
    const first = number % urls.length;
    const known = [...urls.slice(first), ...urls.slice(0, first)];
    const client = this.#connect('app', number % 2 === 0 ? known : known.slice(0, 1));
    const name = `client-${number}`;
    const caller = new HttpCaller({
      name,
      client,
      record: this.#record,
      figures: this.#figures,
      random: new Random(this.#seed + this.#figures.rounds, name),
      consistency: this.#consistency,
    });
    try {
      while (this.#isRunning) await caller.callOnce();
    } catch (error) {
      this.#site.find(`${name} got an error that no fault explains: ${(error as Error).stack}`);
    }
    await client.close();
  }

  #connect(name: 'admin' | 'app', urls: readonly string[]): ClusterClient {
    if ('connect' in this.#site) return this.#site.connect(urls);
    const token = tokenOf(name, this.#site.secret);
    return createClient({ urls, token, insecure: true, requestTimeoutMs: CALL_TIMEOUT_MS });
  }
}
