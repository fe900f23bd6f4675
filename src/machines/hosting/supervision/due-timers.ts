// Fires the timers of transactional machines. A tick cannot do that, because only the leader may
// run their functions. So after a tick the leader proposes a call, which becomes a change set.
// The additions of a machine count as a due timer, and the same call creates them.

import type { NodeStatus } from '../../../node/index.ts';
import { MIGRATE } from '../../index.ts';
import type { SupervisionDeps } from './dependencies.ts';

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
    const logTimeMs = clock.wallMs() - machine.wallOffsetMs;
    return timers && Math.max(0, Math.floor(logTimeMs - (timers.first?.dueMs ?? logTimeMs)));
  }

  step({ role }: NodeStatus): void {
    const { machine, node, signal, wake } = this.#deps;
    if (role !== 'leader') return;
    for (const { hasDueTimers, name } of machine.defined) {
      if (!hasDueTimers || this.#firing.has(name)) continue;
      this.#firing.add(name);
      // If it fails, the timers stay due, and the next tick leads to another attempt.
      void node
        .propose({ type: 'machine', machine: name, call: MIGRATE }, { signal })
        .finally(() => this.#firing.delete(name))
        .then(wake, () => undefined);
    }
  }
}
