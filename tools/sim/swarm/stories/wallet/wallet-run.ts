// The cluster of one seed: its settings, the code of its processes, and the alarms that it raises.
// Comparisons and repairs could hide a bug, so it is an alarm if they ever have something to do.

import type { OwnMachines } from 'coxswain/cluster';
import { ManualClock } from 'coxswain/testkit';
import type { LogLine } from '../../world/environment.ts';
import { DATA } from '../../world/host-disk.ts';
import type { HostProcess } from '../../world/host-process.ts';
import { StoryRun } from '../story-run.ts';
import { LOST_WRITE } from './lost-writes.ts';
import type { WalletPlan } from './plan.ts';
import { walletOf } from './wallet.ts';
import { EXPECTED_OF_WISHLIST, wishlistOf } from './wishlist.ts';

/** What the log may say about the wallet. */
const HARMLESS = [
  /threw at entry \d+, and is not retried: \{/,
  /^the consumer of/,
  /^dead letters/,
  /^version \d of the machine 'wallet' (waits for|has not started)/,
  /the timer 'sooner' is due, but/,
  /the (constraint|invariant) "\w+" refuses .*: the rule has returned false/,
  LOST_WRITE,
  /the index "from" on state.\w+ is stored, but not declared/,
];
const DAMAGED = 'the data directory is damaged';

/** A clock on which each turn of the event loop takes time. */
class SlowClock extends ManualClock {
  turnMs = 0;
  #due: (() => void)[] = [];

  override soon(callback: () => void): void {
    if (this.turnMs === 0) return super.soon(callback);
    if (this.#due.push(callback) > 1) return;
    this.after(this.turnMs, () => {
      for (const each of this.#due.splice(0)) each();
    });
  }
}

export class WalletRun extends StoryRun {
  readonly plan: WalletPlan;
  /** Is called at the moments at which calls are most likely to meet a bug. */
  provoke: (id: string) => void = () => undefined;
  #activeVersion = 0;

  constructor(plan: WalletPlan) {
    const { maxCommandBytes, maxUncommittedBytes, seed, size, snapshotParts } = plan;
    const node = {
      heartbeatMs: 50,
      electionTimeoutMs: [200, 400] as const,
      sessions: { idleMs: plan.sessionIdleMs },
      limits: { maxCommandBytes, ...(maxUncommittedBytes && { maxUncommittedBytes }) },
      snapshot: plan.keepsLog ? {} : { keepEntries: 0 },
    };
    const clock = Object.assign(new SlowClock(), { turnMs: plan.turnMs });
    const member = { node, snapshotParts, replaceAfterMs: 1000 };
    super({ seed, size, delayMs: plan.delayMs, clock, workerIds: ['w1'], member });
    this.plan = plan;
  }

  /** The highest version whose start a member has applied. It also looks for repairs. */
  look(): number {
    for (const { backend, host } of this.running) {
      const { id } = host;
      const supervised = backend?.member.machine.find('wallet');
      const { fault, may, repairs = 0 } = supervised ?? {};
      if (repairs > 0) this.alarm(`the machine of ${id} was repaired`);
      if (may?.answer === false) this.alarm(`the machine of ${id} is not trusted: ${fault}`);
      this.#activeVersion = Math.max(this.#activeVersion, supervised?.version ?? 0);
    }
    return this.#activeVersion;
  }

  protected machinesOf({ build, host: { disk, id } }: HostProcess): OwnMachines {
    const { plan } = this;
    const given = { version: build.version, edition: build.edit };
    const active = this.look();
    const begun = this.random() < 0.5 ? active : 0;
    const mayDelete = begun === given.version;
    const wantsToDelete = mayDelete && begun > 1 && this.random() < 0.5;
    // A member that has not seen the version yet would rightly refuse to start.
    const [recorded] = disk.filesIn(`${DATA}/machines.json`).map((path) => disk.read(path));
    const deletesPrevious = wantsToDelete && recorded?.includes(`"inForce":${begun - 1}`) !== true;
    const migrating = (isBroken: boolean) => {
      if (isBroken) this.alarm(`${id} runs migrate for a version that has begun`);
      this.count('runs of migrate');
    };
    const code = { ...given, begun, deletesPrevious, tag: this.random(), migrating };
    this.world.note(`${id} has ${JSON.stringify({ begun, deletesPrevious })}`);
    const wallet = walletOf(plan, code);
    return plan.hasAdditions ? { wallet, wishlist: wishlistOf(build.edit) } : { wallet };
  }

  protected logged({ fields: { err, machine, role }, host, level, message }: LogLine): void {
    if (role === 'leader') this.world.clock.soon(() => this.provoke(host));
    if (message.includes("'wishlist' has gained")) this.count('wishlist: additions applied');
    if (message.includes('gained the index "group"')) this.count('wishlist: edited indexes');
    if (message.includes('gained the defaults')) this.count('wishlist: rewrites');
    if (machine === 'wishlist' && EXPECTED_OF_WISHLIST.test(message)) return;
    if (level === 'info' || (level === 'warn' && machine === undefined)) return;
    if (message.includes('looks like a bug') && LOST_WRITE.test(String(err))) return;
    if (this.world.hosts.get(host)?.isDamaged && message.startsWith(DAMAGED)) return;
    if (!HARMLESS.some((words) => words.test(message))) this.alarm(`${host} logs: ${message}`);
  }
}
