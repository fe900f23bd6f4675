// Members whose folders are each shared by several processes, the faults that strike those, and
// clients whose calls go through them.
import { mkdtempSync, openSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setTimeout } from 'node:timers/promises';
import { findAddresses } from '../../bench/processes/addresses.ts';
import type { ClusterClient } from '../../src/client/index.ts';
import type { ReadOptions } from '../../src/contracts/index.ts';
import { CoxswainError } from '../../src/index.ts';
import type { KvAnswer, KvCommand, KvQuery } from '../../src/kv/index.ts';
import type { Random } from '../../src/testkit/index.ts';
import { buildMember } from './build-member.ts';
import type { Figures } from './figures.ts';
import { CALL_TIMEOUT_MS } from './http-trial.ts';
import type { Canary } from './messages.ts';
import { type SharingParts, SharingProcess } from './sharing-process.ts';

const PROCESSES = 3;
const POLL_MS = 20;

type Strike = (folder: SharedFolder, random: Random) => Promise<unknown>;

export const sharedFaults: Readonly<Record<string, Strike>> = {
  'kill-holder': (folder) => folder.kill([folder.holder]),
  'kill-any': (folder, random) => folder.kill([random.pick(folder.processes)]),
  'kill-all': (folder) => folder.kill(folder.processes),
  /** The successor is killed too, at some point of its takeover. */
  'kill-twice': async (folder, random) => {
    const killing = folder.kill([folder.holder]);
    await setTimeout(random.integer(0, 300));
    await Promise.all([killing, folder.kill([folder.processes.at(-2)])]);
  },
  reload: async (folder) => {
    for (const old of [...folder.processes]) await folder.replace(old);
  },
  'pause-holder': (folder, random) => pause(folder.holder, random),
  'pause-any': (folder, random) => pause(random.pick(folder.processes), random),
};

async function pause(paused: SharingProcess | undefined, random: Random): Promise<void> {
  paused?.signal('SIGSTOP');
  await setTimeout(random.integer(100, 5000));
  paused?.signal('SIGCONT');
}

export class SharedFolder {
  /** The oldest first. */
  processes: readonly SharingProcess[] = [];
  readonly #parts: SharingParts;

  constructor(parts: SharingParts) {
    this.#parts = parts;
  }

  get holder(): SharingProcess | undefined {
    return this.processes.find(({ isHolder }) => isHolder);
  }

  start(): Promise<void> {
    const started = new SharingProcess(this.#parts);
    this.processes = [...this.processes, started];
    return started.opened;
  }

  /** As a process manager does, it starts another for each. */
  async kill(victims: readonly (SharingProcess | undefined)[]): Promise<void> {
    const killed = this.processes.filter((each) => victims.includes(each));
    this.processes = this.processes.filter((each) => !killed.includes(each));
    await Promise.all(killed.flatMap((each) => [each.end('SIGKILL'), this.start()]));
  }

  async replace(old: SharingProcess): Promise<void> {
    await this.start();
    await old.end('SIGTERM');
    this.processes = this.processes.filter((each) => each !== old);
  }
}

export class SharedSite {
  readonly findings: string[] = [];
  readonly root = mkdtempSync(join(tmpdir(), 'coxswain-chaos-'));
  readonly folders = new Map<string, SharedFolder>();
  #turn = 0;

  /** The ids of the members. */
  get urls(): readonly string[] {
    return [...this.folders.keys()];
  }

  /** All processes start at the same moment. */
  async open(members: number, canary: Canary | undefined, figures: Figures): Promise<void> {
    const program = await buildMember(this.root, 'shared-worker.ts');
    const addresses = await findAddresses(members);
    const list = addresses.map((address, at) => `m${at}=${address}`).join();
    for (const id of addresses.map((_, at) => `m${at}`)) {
      const variables = {
        COXSWAIN_SHARED: 'true',
        COXSWAIN_ID: id,
        COXSWAIN_MEMBERS: list,
        COXSWAIN_DATA: join(this.root, id),
      };
      const output = openSync(join(this.root, `${id}.log`), 'a');
      const find = (finding: string) => this.find(finding);
      const tookOver = () => void figures.takeovers++;
      const args = canary === undefined ? [] : [canary];
      this.folders.set(id, new SharedFolder({ program, args, variables, output, find, tookOver }));
    }
    const folders = [...this.folders.values()];
    await Promise.all(
      folders.flatMap((each) => Array.from({ length: PROCESSES }, () => each.start())),
    );
  }

  find(finding: string): void {
    this.findings.push(finding);
  }

  /** Each call goes to the next process of these members. */
  connect(ids: readonly string[]): ClusterClient {
    const next = () => {
      const all = ids.flatMap((id) => this.folders.get(id)?.processes ?? []);
      const serving = all.filter(({ isServing }) => isServing);
      const chosen = serving[this.#turn++ % serving.length];
      if (chosen !== undefined) return chosen;
      const details = { outcome: 'not-applied', retryable: true } as const;
      throw new CoxswainError('ERR_TRANSPORT', 'no process is running', details);
    };
    // A signal cannot be sent. A call that it would have ended times out.
    const plain = ({ consistency, timeoutMs = CALL_TIMEOUT_MS }: ReadOptions = {}) => {
      return { timeoutMs, ...(consistency && { consistency }) };
    };
    const read = async (query: KvQuery, options?: ReadOptions) =>
      (await next().call({ query, options: plain(options) })) as KvAnswer;
    const propose = async (command: KvCommand, options?: ReadOptions) =>
      next().call({ command, options: plain(options) });
    const close = async () => undefined;
    const feed = { onGrant: pollForGrant(read) };
    return { propose, read, feed, close, [Symbol.asyncDispose]: close } as unknown as ClusterClient;
  }

  /** Tells all processes to close at the same moment. */
  async close(): Promise<void> {
    const all = [...this.folders.values()].flatMap(({ processes }) => processes);
    await Promise.all(all.map((each) => each.end('SIGTERM')));
  }

  /** For the end of this process. The folders stay if something was found. */
  kill(): void {
    for (const { processes } of this.folders.values()) {
      for (const each of processes) void each.end('SIGKILL');
    }
    if (this.findings.length === 0) rmSync(this.root, { recursive: true, maxRetries: 5 });
  }
}

function pollForGrant(read: (query: KvQuery) => Promise<KvAnswer>) {
  return (lease: number, wake: (token: number) => void) => {
    let isWaiting = true;
    void (async () => {
      while (isWaiting) {
        const answer = await read({ type: 'lease', lease }).catch(() => undefined);
        if (isWaiting && answer?.lease?.token !== undefined) return wake(answer.lease.token);
        await setTimeout(POLL_MS);
      }
    })();
    return () => {
      isWaiting = false;
    };
  };
}
