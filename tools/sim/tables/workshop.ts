// The servers of a search, and the databases in them. Runs that take place at the same time have
// databases of their own; a later run uses them again.
import { randomBytes } from 'node:crypto';
import type { Database, Library } from './database.ts';
import { type Kind, type Plan, SERVER_ACTIONS } from './plan.ts';
import { findServer, openWithPair, type Server, type ServerChoice } from './servers.ts';
import { type Report, simulateTables } from './simulate-tables.ts';

export class Workshop {
  /** Why there is no server of a kind. */
  readonly missing = new Map<Kind, string>();
  /** No further run begins, so that the servers can be stopped in good order. */
  isInterrupted = false;
  readonly #library: Library;
  readonly #servers = new Map<Kind, Server>();
  readonly #all: Database[] = [];
  readonly #idle = new Set<Database>();

  constructor(library: Library) {
    this.#library = library;
  }

  async open(kinds: readonly Kind[], choices: readonly ServerChoice[]): Promise<void> {
    const find = async (kind: Kind) => {
      const found = await findServer(kind, choices);
      if (typeof found === 'string') this.missing.set(kind, found);
      else this.#servers.set(kind, found);
    };
    await Promise.all([...new Set(kinds)].map(find));
  }

  canRun({ from, to, twoWay }: Plan): boolean {
    // An earlier build has no two-way tables.
    if (twoWay !== undefined && this.#library.syncTwoWay === undefined) return false;
    return this.#servers.has(from) && this.#servers.has(to);
  }

  async run(plan: Plan, trace?: (line: string) => void): Promise<Report> {
    const isDisturbed = plan.steps.some((step) => SERVER_ACTIONS.some((it) => it === step.action));
    const [source, target] = [await this.#take(plan.from, isDisturbed), await this.#take(plan.to)];
    const report = await simulateTables(plan, { library: this.#library, source, target }, trace);
    // After such a failure, a session may be broken or in a transaction.
    const isSound = !/^(search|application) fails$|hangs/.test(report.failure?.fault ?? '');
    if (isSound) this.#idle.add(source).add(target);
    return report;
  }

  async #take(kind: Kind, isDisturbed = false): Promise<Database> {
    const idle = [...this.#idle].find(
      (database) => database.kind === kind && (database.disturb !== undefined) === isDisturbed,
    );
    if (idle !== undefined && this.#idle.delete(idle)) return idle;
    const server = this.#servers.get(kind);
    if (server === undefined) throw new Error(`${kind} is missing: ${this.missing.get(kind)}`);
    const name = `coxswain_sim_${randomBytes(4).toString('hex')}`;
    const hasPair = isDisturbed && (kind === 'mariadb' || kind === 'mysql');
    const database = await (hasPair ? openWithPair(kind, name) : server.open(name));
    this.#all.push(database);
    return database;
  }

  async close(): Promise<void> {
    const closed = await Promise.allSettled(this.#all.splice(0).map((each) => each.close()));
    await Promise.all([...this.#servers.values()].map((server) => server.stop()));
    for (const result of closed) if (result.status === 'rejected') throw result.reason;
  }
}
