// Clients that make one call after another, through any running member, directly or in a session of
// that member.
import { Random } from '../../../../src/testkit/simulator/index.ts';
import { Caller } from './caller.ts';
import type { Cluster } from './cluster.ts';
import type { Node } from './member.ts';
import { type KvSession, settling } from './settling.ts';

export class Clients {
  readonly #cluster: Cluster;
  readonly #sessions = new WeakMap<Node, KvSession>();
  /** How many clients have not finished yet. */
  #living = 0;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  get areDone(): boolean {
    return this.#living === 0;
  }

  start(): void {
    this.#living = this.#cluster.plan.clients.count;
    for (let client = 0; client < this.#living; client++) {
      void this.#live(String(client)).then(() => this.#living--);
    }
  }

  async #live(name: string): Promise<void> {
    const { plan, referee } = this.#cluster;
    const { patienceMs, sessions, thinkMs } = plan.clients;
    const draw = new Random(plan.seed, `client ${name}`);
    const caller = new Caller(name, draw, referee, plan.clients);
    for (;;) {
      await this.#cluster.sleep(draw.exponential(thinkMs));
      if (this.#cluster.isCalm) return;
      const { nodes } = this.#cluster;
      if (nodes.length === 0) continue;
      const node = draw.pick(nodes);
      const session = draw.chance(sessions) ? this.#sessionOf(node) : undefined;
      const called = caller.call(session === undefined ? node : settling(node, session));
      // A process that has ended never answers.
      const isOver = this.#cluster.sleep(4 * patienceMs).then(() => `${name} gets no answer`);
      this.#cluster.say('call', node.id, await Promise.race([called, isOver]));
    }
  }

  /** The session that the clients of a process share; undefined until it is open. */
  #sessionOf(node: Node): KvSession | undefined {
    const session = this.#sessions.get(node);
    if (session !== undefined) return session;
    const { patienceMs: timeoutMs } = this.#cluster.plan.clients;
    node.openSession({ timeoutMs }).then(
      (opened) => void this.#sessions.set(node, opened),
      () => undefined,
    );
    return undefined;
  }
}
