// The processes of members that keep a ledger in SQLite, and the space that their folders take.
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync, readdirSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import type { Member } from 'coxswain';
import { nextMessage } from '../processes/next-message.ts';
import type { LedgerOrder, LedgerReport, LedgerSetup } from './member.ts';

/** The young generation would otherwise be almost as large as the old one. */
export const HEAP_FLAGS = ['--max-old-space-size=128', '--max-semi-space-size=16'];

export interface FolderBytes {
  readonly database: number;
  /** The database with its WAL, the log and the snapshots. */
  readonly all: number;
}

export class LedgerProcesses {
  readonly #root: string;
  readonly #script: string;
  readonly #first: readonly Member[];
  readonly #running = new Map<string, ChildProcess>();

  constructor(root: string, script: string, first: readonly Member[]) {
    this.#root = root;
    this.#script = script;
    this.#first = first;
  }

  get ids(): readonly string[] {
    return [...this.#running.keys()];
  }

  /** Resolves when the member answers local reads. */
  start(self: Member): Promise<LedgerReport> {
    const folder = join(this.#root, self.id);
    mkdirSync(folder, { recursive: true });
    const bootstrap = this.#first.includes(self) ? this.#first : undefined;
    const setup: LedgerSetup = { self, folder, bootstrap };
    const execArgv = [...HEAP_FLAGS, '--no-warnings'];
    const child = fork(this.#script, [JSON.stringify(setup)], { execArgv });
    this.#running.set(self.id, child);
    return nextMessage(child);
  }

  order(id: string, order: LedgerOrder): Promise<LedgerReport> {
    const child = this.#running.get(id) as ChildProcess;
    child.send(order);
    return nextMessage(child);
  }

  orderAll(order: LedgerOrder): Promise<readonly LedgerReport[]> {
    return Promise.all(this.ids.map((id) => this.order(id, order)));
  }

  async leader(): Promise<string> {
    for (; ; await setTimeout(50)) {
      const reports = await this.orderAll({ type: 'report' });
      const id = this.ids[reports.findIndex(({ isLeader }) => isLeader)];
      if (id !== undefined) return id;
    }
  }

  async kill(id: string): Promise<void> {
    const child = this.#running.get(id);
    this.#running.delete(id);
    if (child?.kill('SIGKILL')) await once(child, 'exit');
  }

  erase(id: string): void {
    rmSync(join(this.#root, id), { recursive: true });
  }

  bytesOf(id: string): FolderBytes {
    const folder = join(this.#root, id);
    const sizeOf = (name: string) =>
      statSync(join(folder, name), { throwIfNoEntry: false })?.size ?? 0;
    const names = readdirSync(folder, { recursive: true, encoding: 'utf8' });
    return { database: sizeOf('ledger.db'), all: names.reduce((sum, n) => sum + sizeOf(n), 0) };
  }
}
