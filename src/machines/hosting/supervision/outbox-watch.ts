// Notices messages that are dead, that nobody consumes, or whose name the code lacks.

import type { NodeStatus } from '../../../node/index.ts';
import type { OutboxStats } from '../../index.ts';
import { NEVER, type SupervisionDeps } from './dependencies.ts';

const UNCONSUMED_MS = 60_000;
const LOOK_MS = 5000;

export class OutboxWatch {
  readonly #deps: SupervisionDeps;
  /** After an outage, consumers get their minute too. */
  readonly #startMs: number;
  #lookMs = 0;

  constructor(deps: SupervisionDeps) {
    this.#deps = deps;
    this.#startMs = deps.clock.now();
  }

  isStuck(outbox: readonly OutboxStats[] = []): boolean {
    return outbox.some(
      (stats) => stats.dead > 0 || stats.isUndeclared || this.#isUnconsumed(stats),
    );
  }

  /** Only the leader logs. Returns when the next step is due. */
  step({ role }: NodeStatus): number {
    const { clock, machine } = this.#deps;
    if (role !== 'leader' || !machine.inForce.some((each) => each.machine.outbox?.length)) {
      return NEVER;
    }
    if (clock.now() < this.#lookMs) return this.#lookMs;
    this.#lookMs = clock.now() + LOOK_MS;
    for (const { machine: instance, may, name } of machine.inForce) {
      if (machine.missing.includes(name)) continue;
      for (const stats of (may.answer && instance.outbox) || []) this.#warn(name, stats);
    }
    return this.#lookMs;
  }

  #warn(machine: string, stats: OutboxStats): void {
    const { dead, name, pending, running } = stats;
    const tell = (subject: string, message: string) => {
      const fields = { machine, outbox: name, pending, dead };
      this.#deps.notices.tell('warn', `${subject} ${machine} ${name}`, fields, message);
    };
    const which = `'${name}' in the machine '${machine}'`;
    if (dead > 0) {
      tell('dead', `dead letters ${which}: ${dead}. coxswain outbox lists, retries and drops them`);
    }
    if (stats.isPaused) {
      const why = 'their dead letters hold too many results. Fix done or failed, and retry those';
      tell('paused', `the messages ${which} are not handed out, because ${why}`);
    }
    if (stats.isUndeclared && pending + running > 0) {
      const what = `messages ${which} are waiting, but its outbox no longer has that name`;
      const advice =
        'They block the later messages with their keys. Release a version that has that name, or ' +
        `cancel them: coxswain machine messages ${machine} lists them`;
      return tell('undeclared', `${what}: ${pending + running}. ${advice}`);
    }
    if (!this.#isUnconsumed(stats)) return;
    const advice = `${pending + running} are waiting. Call cluster.consume in some process`;
    tell('unconsumed', `nobody has consumed the messages ${which} for a minute: ${advice}`);
  }

  #isUnconsumed({ neededMs = NEVER }: OutboxStats): boolean {
    const { clock } = this.#deps;
    return Math.min(clock.wallMs() - neededMs, clock.now() - this.#startMs) >= UNCONSUMED_MS;
  }
}
