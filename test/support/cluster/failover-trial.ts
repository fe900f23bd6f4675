// Members in real processes behind proxies, and what must hold when their leader, a, is lost.
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { Certificates } from 'coxswain/tcp';
import { expect, onTestFinished, vi } from 'vitest';
import { nextMessage } from '../../../bench/processes/next-message.ts';
import { Network } from '../../../tools/chaos/network.ts';
import { bundle } from '../bundle.ts';
import { freePort } from '../tcp/members.ts';
import type { FailoverSetup, FailoverTasks } from './failover-member.ts';

const SOURCE = 'test/support/cluster/failover-member';
const PATIENCE = { timeout: 60_000, interval: 20 };
/** With it, the shortest election timeout takes longer than a test waits. */
const SLOWNESS = 100;

export async function bundleFailoverMember(): Promise<string> {
  return join(await bundle([`${SOURCE}.ts`]), `${SOURCE}.mjs`);
}

type LeaseUse = 'readByLease' | 'lead';

/**
 * Every trial must be safe, and one must meet a lease. On a busy machine a leader can lose it just
 * before: if it is descheduled between the readings of its two clocks, it takes that for a sleep.
 */
export async function expectLeaseToHold(
  start: () => Promise<FailoverTrial>,
  use: LeaseUse,
): Promise<void> {
  for (let trials = 0; trials < 5; trials++) if (await (await start()).refuseWithLease(use)) return;
  expect.fail('the leader never used its lease after the refusal');
}

export class FailoverTrial {
  /** The members that have led before a. */
  readonly earlierLeaders = new Set<string>();
  readonly #children = new Map<string, ChildProcess>();
  readonly #ports = new Map<string, number>();
  readonly #ids: readonly string[];
  readonly #network: Network;

  private constructor(size: number) {
    this.#ids = [...'abcde'].slice(0, size);
    this.#network = new Network(this.#ids, (id) => this.#ports.get(id));
  }

  /** Starts a member from each of the builds. Resolves when a leads, and 1 is written. */
  static async start(
    program: string,
    builds: readonly string[],
    tls?: Certificates,
  ): Promise<FailoverTrial> {
    const trial = new FailoverTrial(builds.length);
    const root = mkdtempSync(join(tmpdir(), 'coxswain-failover-'));
    onTestFinished(async () => {
      await Promise.all(trial.#ids.map((id) => trial.kill(id)));
      trial.#network.close();
      rmSync(root, { recursive: true });
    });
    for (const id of trial.#ids) trial.#ports.set(id, await freePort());
    const bootstrap = [...trial.#ports].map(([id, port]) => ({ id, address: `127.0.0.1:${port}` }));
    const starting = trial.#ids.map(async (id, at) => {
      const routes = await trial.#network.open(id);
      const build = builds[at] ?? '';
      const setup: FailoverSetup = { bootstrap, build, data: join(root, id), id, routes, tls };
      const child = fork(program, [JSON.stringify(setup)], { execArgv: [] });
      trial.#children.set(id, child);
      await nextMessage(child);
    });
    await Promise.all(starting);
    await trial.ask('b', 'write', 1);
    await vi.waitFor(() => trial.#expectLeader(), PATIENCE);
    return trial;
  }

  async ask<Name extends keyof FailoverTasks>(
    id: string,
    name: Name,
    ...args: Parameters<FailoverTasks[Name]>
  ): Promise<Awaited<ReturnType<FailoverTasks[Name]>>> {
    const child = this.#children.get(id) as ChildProcess;
    child.send([name, ...args]);
    const [{ error, result }] = await once(child, 'message', {
      signal: AbortSignal.timeout(PATIENCE.timeout),
    });
    if (error !== undefined) throw new Error(`${id} fails at ${name}: ${error}`);
    return result;
  }

  async kill(id: string): Promise<void> {
    const child = this.#children.get(id);
    if (child?.kill('SIGKILL') === true) await once(child, 'exit');
  }

  /** From now on no election timeout passes, so only a quick election can bring a leader. */
  async stopTimeouts(): Promise<void> {
    for (const id of this.#ids) await this.ask(id, 'slowDown', SLOWNESS);
  }

  /** The last member writes after a was killed. */
  async expectWriteAfterKill(): Promise<void> {
    await this.kill('a');
    await this.ask(this.#ids.at(-1) ?? '', 'write', 2);
  }

  /**
   * a lives on and uses its lease, while the proxies reset and refuse all of its connections.
   * Returns false if a had no lease at that moment.
   */
  async refuseWithLease(use: LeaseUse): Promise<boolean> {
    await this.ask('a', use);
    await vi.waitFor(async () => {
      const { readMs, work } = await this.ask('a', 'status');
      expect(work.isRunning || readMs[1] !== undefined).toBe(true);
    }, PATIENCE);
    // The heartbeats that ask for promises were sent before this entry.
    await this.ask('a', 'write', 1);
    this.#network.refuse('a');
    const refusedMs = Number(process.hrtime.bigint()) / 1e6;
    const writtenMs = await this.ask('b', 'write', 2);
    const { readMs, work } = await vi.waitFor(async () => {
      const status = await this.ask('a', 'status');
      expect(status.role).not.toBe('leader');
      return status;
    }, PATIENCE);
    const usedMs = use === 'lead' ? work.endedMs : readMs[1];
    expect(usedMs, 'a has used its lease after the next write').toBeLessThan(writtenMs);
    await this.#heal('a');
    return (usedMs ?? 0) > refusedMs;
  }

  /** a lives on without a lease, and begins lease reads only after it was replaced. */
  async expectNoStaleRead(): Promise<void> {
    this.#network.refuse('a');
    await this.ask('b', 'write', 2);
    await this.ask('a', 'readByLease');
    await this.#heal('a');
    const isRead = async () => (await this.ask('a', 'status')).readMs[2] !== undefined;
    await vi.waitUntil(isRead, PATIENCE);
    expect((await this.ask('a', 'status')).readMs[1]).toBeUndefined();
  }

  /** One follower loses all connections, and is told that its leader is gone. */
  async expectTermToStay(): Promise<void> {
    const { term } = await this.ask('a', 'status');
    this.#network.refuse('c', 'a');
    await vi.waitUntil(async () => (await this.ask('c', 'status')).leader === undefined, PATIENCE);
    await this.ask('b', 'write', 2);
    await this.#heal('c');
    expect(await this.ask('a', 'status')).toMatchObject({ role: 'leader', term });
  }

  async #heal(id: string): Promise<void> {
    this.#network.accept();
    await this.ask(id, 'write', 2);
  }

  async #expectLeader(): Promise<void> {
    const states = await Promise.all(this.#ids.map((id) => this.ask(id, 'status')));
    const leader = states.find(({ role }) => role === 'leader')?.id;
    if (leader !== undefined && leader !== 'a') {
      this.earlierLeaders.add(leader);
      await this.ask(leader, 'handOver', 'a');
    }
    expect(states.map((status) => status.leader)).toEqual(this.#ids.map(() => 'a'));
  }
}
