// What happens to the cluster while the wallet is used: faults, edits and rolling releases.
import type { WalletRun } from './wallet-run.ts';

type Fault = 'crash' | 'partition' | 'transfer' | 'snapshot' | 'edit' | 'lost disk';

const ORDERLY: readonly Fault[] = ['transfer', 'transfer', 'snapshot', 'snapshot', 'edit'];
const ALL: readonly Fault[] = [...ORDERLY, 'crash', 'crash', 'partition', 'partition', 'lost disk'];
const AIMED: readonly Fault[] = ['crash', 'partition', 'transfer', 'snapshot'];
const EDITIONS = 3;
/** Faults are aimed at so many attempts to start a version. */
const AIMED_PAUSES = 1;
const NOISY_MS = 200;
const VERSION_MS = 60_000;

export class Faults {
  readonly #run: WalletRun;
  /** The processes that are down, or are about to be. */
  readonly #busy = new Set<string>();
  readonly #pending = new Set<Promise<unknown>>();
  #mayLoseDisk: boolean;
  #quietFromMs = Number.POSITIVE_INFINITY;

  constructor(run: WalletRun) {
    this.#run = run;
    this.#mayLoseDisk = run.plan.size > 1;
  }

  /** A version starts only while all members run, which further faults could put off for long. */
  get isQuiet(): boolean {
    return this.#run.clock.now() > this.#quietFromMs;
  }

  /** Most faults hit the leader. */
  strike(): void {
    const run = this.#run;
    const leader = run.random() < 0.6 ? run.world.leader()?.id : undefined;
    const fault = run.pick(run.plan.isCalm ? ORDERLY : ALL);
    const id = leader ?? run.pick(run.processIds);
    // The entries of these calls are then somewhere on their way.
    run.provoke(id);
    const delayMs = 2 * run.plan.delayMs[1] * run.random();
    this.#track(run.wait(delayMs).then(() => this.#suffer(fault, id)));
  }

  /** Resolves when this version is active. Meanwhile it aims faults between its chunks. */
  async awaitVersion(version: number): Promise<void> {
    const run = this.#run;
    const pauses = new Set<number>();
    const isActive = () => {
      const stage = run.world.leader()?.backend?.member.machine.stages.of('wallet');
      if (stage !== undefined && !pauses.has(stage.entry.index)) {
        pauses.add(stage.entry.index);
        run.count('pauses for a version');
        if (pauses.size <= AIMED_PAUSES) this.#track(this.#interrupt(stage.pause.source));
      }
      return run.look() >= version;
    };
    this.#quietFromMs = run.clock.now() + NOISY_MS;
    await run.until(`version ${version} is active`, isActive, VERSION_MS, run.plan.delayMs[1]);
    this.#quietFromMs = Number.POSITIVE_INFINITY;
  }

  /** Restarts one process after the other with this version, and resolves when it is active. */
  async release(version: number): Promise<void> {
    const run = this.#run;
    const ids = run.processIds.map((id) => [run.random(), id] as const);
    for (const [, id] of ids.sort(([one], [other]) => one - other)) {
      await run.until(`${id} can be restarted`, () => !this.#busy.has(id));
      await this.#restart(id, run.plan.isCalm || run.random() < 0.5, { version });
      await run.wait(100 * run.random());
    }
    await this.awaitVersion(version);
  }

  /** Ends all faults, and gives each process the commands and timers that were added. */
  async finish(): Promise<void> {
    const run = this.#run;
    Object.assign(run.world.network, { drop: 0, duplicate: 0 });
    while (this.#pending.size > 0) await Promise.all(this.#pending);
    if (run.plan.versions.at(-1) !== 'transactional') return;
    for (const id of run.world.memberIds) {
      if (run.codes.get(id)?.edition === 0) await this.#restart(id, true, { edition: 1 });
    }
  }

  async #interrupt(source: string): Promise<void> {
    const run = this.#run;
    const faults = AIMED.filter((fault) => !run.plan.isCalm || ORDERLY.includes(fault));
    for (let left = run.pick([1, 1, 2]); left > 0; left--) {
      await run.wait(12 * run.plan.delayMs[1] * run.random());
      const id = run.pick([
        run.world.leader()?.id ?? source,
        source,
        run.pick(run.world.memberIds),
      ]);
      const isPaused = run.world.leader()?.backend?.member.machine.stages.of('wallet');
      if (isPaused) run.count('faults during a pause');
      await this.#suffer(run.pick(faults), id);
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
