// One row: a cluster whose leader or follower is killed, frozen or given a sick disk repeatedly.
import { setTimeout as sleep } from 'node:timers/promises';
import type { DiskFault } from './sick-disk.ts';
import { sharedMs, type WriterResult } from './steady-writer.ts';
import type { FailoverSystem } from './systems.ts';

export type MemberFault =
  'kill' | 'kill, lease reads' | 'freeze' | 'kill a follower' | 'freeze a follower' | DiskFault;

export interface RowFigures {
  readonly name: string;
  readonly fault: MemberFault;
  readonly follower: WriterResult[];
  readonly worker: WriterResult[];
}

/** A member that has restarted votes for nobody for a second, and its links settle. */
const REST_MS = 2000;
/** A worker moves to the leader meanwhile. The random part spans several heartbeats. */
const WARM_MS = 200;
const RANDOM_MS = 250;
const MAX_MS = 60_000;

export class FailoverRow {
  readonly figures: RowFigures;
  readonly #system: FailoverSystem;
  #restedMs = 0;

  constructor(name: string, fault: MemberFault, system: FailoverSystem) {
    this.figures = { name, fault, follower: [], worker: [] };
    this.#system = system;
  }

  async start(): Promise<void> {
    await Promise.all(Array.from({ length: this.#system.size }, (_, at) => this.#system.start(at)));
    await this.#findLeader();
    this.#restedMs = sharedMs() + REST_MS;
  }

  /** Resolves when the struck member runs again. Other rows can use the rest that follows. */
  async measure(): Promise<void> {
    const { fault, follower, worker } = this.figures;
    const system = this.#system;
    await sleep(Math.max(0, this.#restedMs - sharedMs()));
    const leader = await this.#findLeader();
    const followerAt = (turn: number) => (leader + 1 + (turn % (system.size - 1))) % system.size;
    const writers = await system.writers(followerAt(follower.length));
    const victim = fault.endsWith('follower') ? followerAt(follower.length + 1) : leader;
    const isFreeze = fault.startsWith('freeze');
    await sleep(WARM_MS + Math.random() * RANDOM_MS);
    const faultMs = sharedMs();
    if (fault === 'hung disk' || fault === 'full disk') {
      system.sicken?.(leader, fault);
      // Writes succeed until the leader has noticed a full disk, so the gap may come late.
      await this.#findLeader(leader);
      await sleep(WARM_MS);
    } else system.signal(victim, isFreeze ? 'SIGSTOP' : 'SIGKILL');
    const [own, remote] = await Promise.all([writers.follower(faultMs), writers.worker?.(faultMs)]);
    follower.push(own);
    if (remote !== undefined) worker.push(remote);
    if (isFreeze) system.signal(victim, 'SIGCONT');
    else await system.start(victim);
    this.#restedMs = sharedMs() + REST_MS;
  }

  end(): Promise<void> {
    return this.#system.end();
  }

  async #findLeader(except?: number): Promise<number> {
    let cause: unknown;
    for (const startMs = sharedMs(); sharedMs() - startMs < MAX_MS; await sleep(100)) {
      try {
        const leader = await this.#system.leader();
        if (leader !== undefined && leader !== except) return leader;
      } catch (error) {
        cause = error;
      }
    }
    throw new Error(`${this.figures.name} has no leader`, { cause });
  }
}
