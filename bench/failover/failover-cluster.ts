// Kills the leader of a cluster, and measures how long its clients wait for the next one.
import { setTimeout as sleep } from 'node:timers/promises';
import type { BenchProcess } from '../processes/bench-process.ts';
import { ProcessGroup } from '../processes/process-group.ts';
import type { Call, FailoverSystem, Member } from './systems.ts';

/** The client tries the next member after this time, and goes on waiting for the others. */
const NEXT_TRY_MS = 10;
const ANSWER_MS = 1000;
/** No system takes this long. */
const MAX_MS = 60_000;

export class FailoverCluster {
  readonly #system: FailoverSystem;
  readonly #members: readonly Member[];
  readonly #restMs: number;
  readonly #group = new ProcessGroup();
  readonly #processes: Map<Member, BenchProcess>;
  #isEnded = false;

  /** Before a leader is killed, the members have `restMs` to connect with each other. */
  static async start(
    system: FailoverSystem,
    folders: readonly string[],
    restMs: number,
  ): Promise<FailoverCluster> {
    return new FailoverCluster(system, await system.members(folders), restMs);
  }

  private constructor(system: FailoverSystem, members: readonly Member[], restMs: number) {
    this.#system = system;
    this.#members = members;
    this.#restMs = restMs;
    this.#processes = new Map(members.map((member) => [member, member.start(this.#group)]));
  }

  /**
   * Resolves with the time from the end of the leader's process to the first answer to a command,
   * in ms, once the process runs again.
   */
  async killLeader(): Promise<number> {
    const leader = await this.#findLeader();
    const others = this.#members.filter((member) => member !== leader);
    const startMs = performance.now();
    const ended = this.#processes.get(leader)?.end();
    const endMs = await this.#nextAnswer(others);
    await ended;
    this.#processes.set(leader, leader.start(this.#group));
    await this.#untilAnswered(leader);
    return endMs - startMs;
  }

  end(): Promise<void> {
    this.#isEnded = true;
    return this.#group.end();
  }

  /** All members take commands by then. The moment between two heartbeats is random. */
  async #findLeader(): Promise<Member> {
    const { timing } = this.#system;
    for (const startMs = performance.now(); ; this.#checkTime('has no leader', startMs)) {
      await Promise.all(this.#members.map((member) => this.#untilAnswered(member)));
      await sleep(this.#restMs + Math.random() * timing.heartbeatMs);
      const answers = await Promise.all(this.#members.map((member) => this.#leads(member)));
      const leaders = this.#members.filter((_, at) => answers[at]);
      if (leaders.length === 1 && leaders[0] !== undefined) return leaders[0];
    }
  }

  async #leads(member: Member): Promise<boolean> {
    const { leads, status } = this.#system;
    return ask(member, status).then(leads, () => false);
  }

  async #untilAnswered(member: Member): Promise<void> {
    for (const startMs = performance.now(); ; await sleep(NEXT_TRY_MS)) {
      try {
        await ask(member, this.#system.command);
        return;
      } catch {
        const log = this.#processes.get(member)?.log;
        this.#checkTime(`has a member that does not answer: ${log}`, startMs);
      }
    }
  }

  async #nextAnswer(members: readonly Member[]): Promise<number> {
    const over = new AbortController();
    const answeredMs: number[] = [];
    const note = () => void answeredMs.push(performance.now());
    const startMs = performance.now();
    for (let attempt = 0; answeredMs[0] === undefined; attempt++) {
      this.#checkTime('has no new leader', startMs);
      const member = members[attempt % members.length] as Member;
      ask(member, this.#system.command, over.signal).then(note, () => undefined);
      await sleep(NEXT_TRY_MS);
    }
    over.abort();
    return answeredMs[0];
  }

  #checkTime(what: string, startMs: number): void {
    if (this.#isEnded) throw new Error('the bench was stopped');
    if (performance.now() - startMs < MAX_MS) return;
    throw new Error(`${this.#system.name} ${what}`);
  }
}

async function ask(
  { address }: Member,
  { body, path }: Call,
  signal: AbortSignal = AbortSignal.timeout(ANSWER_MS),
): Promise<string> {
  const response = await fetch(`http://${address}${path}`, { method: 'POST', body, signal });
  const text = await response.text();
  if (!response.ok) throw new Error(text);
  return text;
}
