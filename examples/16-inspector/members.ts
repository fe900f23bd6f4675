// Five members in one process, with temporary data directories and a network that can be cut.
import { mkdtempSync } from 'node:fs';
import { rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { MemoryNetwork } from 'coxswain';
import { type Cluster, openCluster } from 'coxswain/cluster';
import { Shop } from './shop.ts';

export type Member = Cluster<{ shop: typeof Shop }>;

const IDS = ['a', 'b', 'c', 'd', 'e'];

export class Members implements AsyncDisposable {
  readonly network = new MemoryNetwork();
  readonly #root = mkdtempSync(join(tmpdir(), 'coxswain-inspector-'));
  readonly #running = new Map<string, Member>();
  readonly #token: string;

  constructor(token: string) {
    this.#token = token;
  }

  get running(): readonly Member[] {
    return [...this.#running.values()];
  }

  /** Returns the leader, or any member while there is no leader. */
  preferLeader(): Member | undefined {
    return this.running.find(({ node }) => node?.status().role === 'leader') ?? this.running[0];
  }

  get(id: string): Member {
    const member = this.#running.get(id);
    if (member === undefined) throw new Error(`${id} is stopped`);
    return member;
  }

  async startAll(): Promise<void> {
    for (const id of IDS) await this.start(id);
    await Promise.all(this.running.map((member) => member.ready()));
  }

  async start(id: string): Promise<void> {
    if (!IDS.includes(id) || this.#running.has(id)) throw new Error(`${id} is not stopped`);
    const member = await openCluster({
      name: 'shop',
      id,
      data: join(this.#root, id),
      members: IDS.map((each) => ({ id: each, address: each })),
      createTransport: () => this.network.transport(id),
      machines: { shop: Shop },
      // With these two options, the page shows and edits the values of keys and machines.
      token: this.#token,
      edit: true,
      // The page reports outages, so the terminal gets only errors.
      logger: { ...console, debug() {}, info() {}, warn() {} },
    });
    this.#running.set(id, member);
  }

  async stop(id: string): Promise<void> {
    const member = this.get(id);
    this.#running.delete(id);
    await member.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await Promise.all(this.running.map((member) => member.close()));
    await rm(this.#root, { recursive: true });
  }
}
