// What happens to the cluster while the wallet is used: faults, edits and rolling releases.
import type { WalletRun } from './wallet-run.ts';

type Fault = 'crash' | 'partition' | 'transfer' | 'snapshot' | 'edit' | 'lost disk';

const ORDERLY: readonly Fault[] = ['transfer', 'transfer', 'snapshot', 'snapshot', 'edit'];
const ALL: readonly Fault[] = [...ORDERLY, 'crash', 'crash', 'partition', 'partition', 'lost disk'];
const OF_LEADERS: readonly Fault[] = ['crash', 'partition', 'transfer', 'snapshot'];
const EDITIONS = 3;
/** So many faults are aimed at the start of each version. */
const AIMED_FAULTS = 2;

export class Faults {
  readonly #run: WalletRun;
  /** The processes that are down, or are about to be. */
  readonly #busy = new Set<string>();
  readonly #pending = new Set<Promise<unknown>>();
  #aimedLeft = AIMED_FAULTS;
  #mayLoseDisk: boolean;

  constructor(run: WalletRun) {
    this.#run = run;
    this.#mayLoseDisk = run.plan.size > 1;
  }

  /** Most faults hit the leader. */
  strike(): void {
    const run = this.#run;
    const leader = run.random() < 0.6 ? run.world.leader()?.id : undefined;
    const fault = run.pick(run.plan.isCalm ? ORDERLY : ALL);
    this.#track(this.#suffer(fault, leader ?? run.pick(run.processIds)));
  }

  /** A version is about to begin, so the leader fails at some point among its chunks. */
  aimAtVersion(): void {
    const run = this.#run;
    if (this.#aimedLeft === 0 || run.random() < 0.3) return;
    this.#aimedLeft--;
    const fault = run.pick(OF_LEADERS.filter((it) => !run.plan.isCalm || ORDERLY.includes(it)));
    const strike = async () => {
      await run.wait(run.random() ** 2 * 12 * run.plan.delayMs[1]);
      const id = run.world.leader()?.id;
      if (id !== undefined) await this.#suffer(fault, id);
    };
    this.#track(strike());
  }

  /** Restarts one process after the other with this version, and resolves when it is active. */
  async release(version: number): Promise<void> {
    const run = this.#run;
    this.#aimedLeft = AIMED_FAULTS;
    const ids = run.processIds.map((id) => [run.random(), id] as const);
    for (const [, id] of ids.sort(([one], [other]) => one - other)) {
      await run.until(`${id} can be restarted`, () => !this.#busy.has(id));
      await this.#restart(id, run.plan.isCalm || run.random() < 0.5, { version });
      await run.wait(100 * run.random());
    }
    // A move without `migrate` gives no other sign of its start.
    if (!run.plan.migrations.includes(version)) this.aimAtVersion();
    await run.until(`version ${version} is active`, () => run.look() >= version);
  }

  /** Ends all faults, and gives each process the commands and timers that were added. */
  async finish(): Promise<void> {
    const run = this.#run;
    this.#aimedLeft = 0;
    Object.assign(run.world.network, { drop: 0, duplicate: 0 });
    while (this.#pending.size > 0) await Promise.all(this.#pending);
    if (run.plan.versions.at(-1) !== 'transactional') return;
    for (const id of run.world.memberIds) {
      if (run.codes.get(id)?.edition === 0) await this.#restart(id, true, { edition: 1 });
    }
  }

  async #suffer(fault: Fault, id: string): Promise<void> {
    const run = this.#run;
    const { world } = run;
    const node = world.running.get(id)?.backend?.node;
    if (this.#busy.has(id) || world.isIsolated(id)) return;
    if (fault === 'lost disk' && !(node && this.#mayLoseDisk && run.look() > 0)) return;
    // Without a majority, calls would fail for a reason.
    if (fault === 'edit' && run.plan.isCalm && this.#busy.size > 0) return;
    run.note(id, fault);
    run.count(`faults: ${fault}`);
    if (fault === 'snapshot') await node?.takeSnapshot().catch(() => undefined);
    else if (fault === 'transfer') {
      await node?.transferLeadership(run.pick(world.memberIds)).catch(() => undefined);
    } else if (fault === 'partition') {
      world.isolate(id);
      await run.wait(700 * run.random());
      world.heal(id);
      run.note(id, 'is healed');
    } else {
      // Two lost disks may be a majority, which only a backup survives.
      if (fault === 'lost disk') this.#mayLoseDisk = false;
      const edition = Math.floor(EDITIONS * run.random());
      await this.#restart(id, fault === 'edit', { edition }, fault === 'lost disk');
    }
  }

  async #restart(id: string, isOrderly: boolean, change: object, losesDisk = false): Promise<void> {
    const run = this.#run;
    const { world } = run;
    this.#busy.add(id);
    run.look();
    run.note(id, isOrderly ? 'stops' : 'crashes');
    if (isOrderly) await world.stop(id);
    else world.crash(id);
    if (losesDisk) world.disks.delete(id);
    await run.wait(500 * run.random() ** 3);
    await run.start(id, { version: 1, edition: 0, ...run.codes.get(id), ...change });
    this.#busy.delete(id);
  }

  #track(work: Promise<unknown>): void {
    const tracked = work
      .catch((error) => this.#run.alarm(`a fault has failed: ${error}`))
      .finally(() => this.#pending.delete(tracked));
    this.#pending.add(tracked);
  }
}
