// When and where the swarm's faults hit the wallet's cluster, between edits and rolling releases.
import type { Build } from '../../application/shop.ts';
import type { Host } from '../../world/host.ts';
import type { StoryFault } from '../story-run.ts';
import type { WalletRun } from './wallet-run.ts';

const ORDERLY: readonly StoryFault[] = [
  'transfer-to',
  'transfer-to',
  'snapshot',
  'snapshot',
  'restart',
];
const COMMON: readonly StoryFault[] = [
  ...ORDERLY,
  'crash',
  'crash',
  'isolate',
  'isolate',
  'data-loss',
];
const ALL: readonly StoryFault[] = [...COMMON, ...COMMON, 'cut-link', 'hung-disk', 'freeze'];
const AIMED: readonly StoryFault[] = ['crash', 'isolate', 'transfer-to', 'snapshot'];
/** After these faults, the next process may have edited code. */
const RESTARTS: readonly StoryFault[] = ['restart', 'crash', 'data-loss'];
const EDITIONS = 3;
/** Faults are aimed at so many attempts to start a version. */
const AIMED_PAUSES = 1;
const NOISY_MS = 200;
const VERSION_MS = 60_000;

export class Faults {
  readonly #run: WalletRun;
  #quietFromMs = Number.POSITIVE_INFINITY;

  constructor(run: WalletRun) {
    this.#run = run;
  }

  /** A version starts only while all members run, which further faults could put off for long. */
  get isQuiet(): boolean {
    return this.#run.world.now > this.#quietFromMs;
  }

  /** Most faults hit the leader. */
  strike(): void {
    const run = this.#run;
    const leader = run.random() < 0.6 ? run.world.leader : undefined;
    const fault = run.pick(run.plan.isCalm ? ORDERLY : ALL);
    const host = leader ?? run.pick(run.world.everyone);
    // The entries of these calls are then somewhere on their way.
    run.provoke(host.id);
    const delayMs = 2 * run.plan.delayMs[1] * run.random();
    run.track(run.wait(delayMs).then(() => this.#suffer(fault, host)));
  }

  /** Resolves when this version is active. Meanwhile it aims faults between its chunks. */
  async awaitVersion(version: number): Promise<void> {
    const run = this.#run;
    const pauses = new Set<number>();
    const isActive = () => {
      const stage = this.#stage();
      if (stage !== undefined && !pauses.has(stage.entry.index)) {
        pauses.add(stage.entry.index);
        run.count('pauses for a version');
        const source = run.world.hosts.get(stage.pause.source) as Host;
        if (pauses.size <= AIMED_PAUSES) run.track(this.#interrupt(source));
      }
      return run.look() >= version;
    };
    this.#quietFromMs = run.world.now + NOISY_MS;
    await run.until(`version ${version} is active`, isActive, VERSION_MS, run.plan.delayMs[1]);
    this.#quietFromMs = Number.POSITIVE_INFINITY;
  }

  /** Restarts one process after the other with this version, and resolves when it is active. */
  async release(version: number): Promise<void> {
    const run = this.#run;
    for (const host of run.shuffle(run.world.everyone)) {
      const isOrderly = run.plan.isCalm || run.random() < 0.5;
      await this.#restart(isOrderly ? 'restart' : 'crash', host, { version });
      await run.wait(100 * run.random());
    }
    await this.awaitVersion(version);
  }

  /** Ends all faults, and gives each process the commands and timers that were added. */
  async finish(): Promise<void> {
    const run = this.#run;
    Object.assign(run.world.network, { drop: 0, duplicate: 0 });
    await run.finishTracked();
    for (const host of run.world.members) {
      if (host.build.edit === 0) await this.#restart('restart', host, { edit: 1 });
    }
  }

  async #interrupt(source: Host): Promise<void> {
    const run = this.#run;
    const faults = AIMED.filter((fault) => !run.plan.isCalm || ORDERLY.includes(fault));
    for (let left = run.pick([1, 1, 2]); left > 0; left--) {
      await run.wait(12 * run.plan.delayMs[1] * run.random());
      const { leader = source, members } = run.world;
      const host = run.pick([leader, source, run.pick(members)]);
      if (this.#stage() !== undefined) run.count('faults during a pause');
      await this.#suffer(run.pick(faults), host);
    }
  }

  async #suffer(fault: StoryFault, host: Host): Promise<void> {
    const run = this.#run;
    if (run.restarting.has(host) || host.faults.includes('isolate')) return;
    if (fault === 'data-loss' && !(run.mayLoseData(host) && run.look() > 0)) return;
    // Without a majority, calls would fail for a reason.
    if (fault === 'restart' && run.plan.isCalm && run.restarting.size > 0) return;
    if (!RESTARTS.includes(fault)) return run.inflict(fault, host, 700 * run.random());
    await this.#restart(fault, host, { edit: Math.floor(EDITIONS * run.random()) });
  }

  #restart(fault: StoryFault, host: Host, change: Partial<Build>): Promise<void> {
    const run = this.#run;
    // The count of repairs ends with its process.
    run.look();
    return run.restart(fault, host, 500 * run.random() ** 3, change);
  }

  /** Undefined unless the leader's wallet is paused for a new version. */
  #stage() {
    return this.#run.world.leader?.process?.backend?.member.machine.stages.of('wallet');
  }
}
