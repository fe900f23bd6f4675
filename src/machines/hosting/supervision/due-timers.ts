// Fires the timers of transactional machines. A tick cannot do that, because only the leader may
// run their functions. So after a tick the leader proposes a call, which becomes a change set.
// The additions of a machine count as a due timer, and the same call creates them.
//
// Ticks follow log time, which ignores a clock that is set. So the leader watches the dates itself.

import type { NodeStatus } from '../../../node/index.ts';
import { MIGRATE, wallTimeOf } from '../../index.ts';
import { NEVER, type SupervisionDeps } from './dependencies.ts';

/** Nothing reports that a clock was set, so a date is compared with the clock this often. */
const LOOK_MS = 1000;

export class DueTimers {
  readonly #deps: SupervisionDeps;
  readonly #firing = new Set<string>();

  constructor(deps: SupervisionDeps) {
    this.#deps = deps;
  }

  /** For how long the machine's oldest timer has been due. Undefined unless it is active. */
  overdueMs(name: string): number | undefined {
    const { clock, machine } = this.#deps;
    const timers = machine.find(name)?.machine.contents.timers;
    const first = timers?.firstOf(() => true, machine.wallOffsetMs);
    const dueMs = first === undefined ? NEVER : wallTimeOf(first, machine.wallOffsetMs);
    return timers && Math.max(0, Math.floor(clock.wallMs() - dueMs));
  }

  /** Returns when the next step is due. */
  step({ role }: NodeStatus): number {
    const { clock, machine, node, signal, wake } = this.#deps;
    if (role !== 'leader') return NEVER;
    const wallMs = Math.floor(clock.wallMs());
    let waitMs = NEVER;
    for (const part of machine.defined) {
      const { name, supervised } = part;
      const leftMs = (supervised?.machine.contents.timers.firstDateMs ?? NEVER) - wallMs;
      if (leftMs < NEVER) waitMs = Math.min(waitMs, LOOK_MS, leftMs > 0 ? leftMs : NEVER);
      if (!part.hasDueTimers(wallMs) || this.#firing.has(name)) continue;
      this.#firing.add(name);
      // If it fails, the timers stay due, and the next tick or look leads to another attempt.
      void node
        .propose({ type: 'machine', machine: name, call: MIGRATE }, { signal })
        .finally(() => this.#firing.delete(name))
        .then(wake, () => undefined);
    }
    return clock.now() + waitMs;
  }
}
