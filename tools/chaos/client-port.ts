// The port on which a member takes commands and reads, one line of JSON each. If the outcome of a
// session's command is unknown, it is settled here, so that clients know more often what became of
// it.
import { once } from 'node:events';
import { type AddressInfo, createServer, type Socket } from 'node:net';
import { type Consistency, CoxswainError, type RaftNode, type Session } from '../../src/index.ts';
import { readLines, writeLine } from './json-lines.ts';
import type { Asked, Fate, Reply, Request } from './messages.ts';
import type { Command, Everything, Query } from './registers.ts';

export type Node = RaftNode<Command, boolean, Query, number | null | Everything>;

export class ClientPort {
  readonly #node: Node;
  readonly #consistency: Consistency;
  readonly #sessions = new Map<string, Promise<Session<Command, boolean>>>();

  constructor(node: Node, consistency: Consistency) {
    this.#node = node;
    this.#consistency = consistency;
  }

  /** Returns the port. */
  async listen(): Promise<number> {
    const server = createServer((client) => this.#serve(client));
    server.listen(0, '127.0.0.1');
    await once(server, 'listening');
    return (server.address() as AddressInfo).port;
  }

  #serve(client: Socket): void {
    readLines(client, (line) => void this.#reply(client, JSON.parse(line)));
  }

  async #reply(client: Socket, { asked, number }: Request): Promise<void> {
    writeLine(client, { number, fate: await this.#answer(asked) } satisfies Reply);
  }

  async #answer(asked: Asked): Promise<Fate> {
    try {
      if (asked.type === 'read') {
        const consistency = this.#consistency;
        return { outcome: 'ok', output: await this.#node.read(asked.query, { consistency }) };
      }
      if (asked.client !== undefined) return await this.#proposeOnce(asked.command, asked.client);
      return { outcome: 'ok', output: (await this.#node.propose(asked.command)).result };
    } catch (error) {
      const isOver = error instanceof CoxswainError && error.outcome === 'not-applied';
      return { outcome: isOver || asked.type === 'read' ? 'failed' : 'unknown' };
    }
  }

  async #proposeOnce(command: Command, client: string): Promise<Fate> {
    const session = await this.#sessionOf(client);
    if (session === undefined) return { outcome: 'failed' };
    try {
      return { outcome: 'ok', output: (await session.propose(command)).result };
    } catch (error) {
      if (!(error instanceof CoxswainError)) throw error;
      if (error.code === 'ERR_SESSION_EXPIRED') this.#sessions.delete(client);
      if (error.outcome !== 'unknown' || error.sequence === undefined) throw error;
      const settled = await session.outcome(error.sequence);
      if (!settled.applied) return { outcome: 'failed' };
      return { outcome: settled.result === undefined ? 'unknown' : 'ok', output: settled.result };
    }
  }

  /** Undefined when the session could not be opened. Then the command was not sent. */
  async #sessionOf(client: string): Promise<Session<Command, boolean> | undefined> {
    const session = this.#sessions.get(client) ?? this.#node.openSession();
    this.#sessions.set(client, session);
    try {
      return await session;
    } catch {
      this.#sessions.delete(client);
      return undefined;
    }
  }
}
