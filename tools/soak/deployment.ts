// The processes of a soak test. Each has a slot, in which a successor replaces it.
//
// A leak shows only in a process that lives long. So one of each kind is paused, but never ended.
// It has the code of the last release from the start, and runs the earlier ones through `previous`.
import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { canSickenDisks, type DiskFault, SickDisks } from '../../bench/failover/sick-disk.ts';
import { Harness } from '../processes/harness.ts';
import type { ServiceProcess } from '../processes/service-process.ts';
import type { ProcessSettings, ProcessStatus, Request } from './messages.ts';

export const MEMBERS = ['a', 'b', 'c'] as const;
/** The processes on the folder of c. */
export const SHARING = ['c1', 'c2', 'c3'] as const;
export const WORKERS = ['w1', 'w2'] as const;
export const SLOTS = ['a', 'b', ...SHARING, ...WORKERS] as const;
export type Slot = (typeof SLOTS)[number];
/** The newest process takes over a shared folder, so c2 is normally never its holder. */
export const LONG_LIVED: readonly Slot[] = ['a', 'c2', 'w1'];
export const LAST_VERSION = 6;
export const BACKUPS = 'backups';

export type SoakProcess = ServiceProcess<ProcessSettings, Request>;

const WAIT_MS = 120_000;
const NODE_FLAGS = ['--expose-gc', '--heapsnapshot-signal=SIGUSR2'];

/** Everything that the cluster keeps reaches its limit within about three minutes. */
const RETENTION = {
  settings: { keepRevisions: 1000, keepVersions: 2 },
  node: {
    sessions: { idleMs: 120_000 },
    limits: { memoryWindowBytes: 256 * 1024 },
    // The log is so short that a member which was down often needs a snapshot.
    snapshot: { everyEntries: 500, expansionFactor: 0, keepEntries: 50 },
    scrubEveryMs: 3000,
  },
};

/** The archive reaches back for at least a minute. */
const SCHEDULE = { everyMs: 15_000, keep: 5, logEveryMs: 2000 };

export const memberOf = (slot: Slot): string => slot.charAt(0);

/** It is -1 for a worker. */
const placeOf = (slot: Slot): number => (MEMBERS as readonly string[]).indexOf(memberOf(slot));

export class Deployment extends Harness<ProcessSettings, Request> {
  readonly #seed: number;
  readonly #token = randomBytes(24).toString('hex');
  readonly #slots = new Map<string, SoakProcess>();
  readonly #disks: SickDisks | undefined;
  #version = 1;

  constructor(folder: string, seed: number) {
    const script = new URL('soak-worker.ts', import.meta.url);
    super(folder, { script, members: MEMBERS, waitMs: WAIT_MS });
    this.#seed = seed;
    this.#disks = canSickenDisks() ? new SickDisks(folder) : undefined;
  }

  /** The version of the last release. */
  get version(): number {
    return this.#version;
  }

  in(slot: Slot): SoakProcess {
    return this.#slots.get(slot) as SoakProcess;
  }

  /** No process writes before all are watching, so the journals have the whole history. */
  async open(): Promise<void> {
    const first: readonly Slot[] = ['a', 'b', 'c1'];
    for (const slots of [first, ['c2'], ['c3', ...WORKERS]] as const) {
      await Promise.all(slots.map((slot) => this.#launch(slot)));
    }
    await this.askAll({ type: 'start-load' });
  }

  async restart(slot: Slot): Promise<void> {
    await this.#launch(slot);
    await this.in(slot).ask({ type: 'start-load' });
  }

  /** Gives the next version to all who lack it. b is last, so that it rises only then. */
  async release(): Promise<number> {
    this.#version++;
    for (const slot of ['w2', 'c1', 'c3', 'b'] as const) {
      await this.settle();
      await this.in(slot).stop();
      await this.restart(slot);
    }
    return this.#version;
  }

  /** Returns the function that heals the disk. It needs `canSickenDisks()`. */
  spoilDisk(slot: Slot, fault: DiskFault): () => void {
    const disks = this.#disks as SickDisks;
    disks.strike(placeOf(slot), fault);
    return () => disks.heal(placeOf(slot), fault);
  }

  /** Starts a cluster of one on a folder that `recover` has made. */
  openRestored(options: ProcessSettings['options']): SoakProcess {
    return this.#fork('restored', options);
  }

  async askAll(request: Request): Promise<void> {
    await Promise.all(SLOTS.map((slot) => this.in(slot).ask(request)));
  }

  /** Waits until every process can read, and one leads. Returns the roles of the members. */
  settle(): Promise<ReadonlyMap<Slot, string>> {
    return this.until('the cluster did not recover', async () => {
      const roles = new Map<Slot, string>();
      for (const slot of SLOTS) {
        const { role } = await this.statusOf(slot);
        if (role !== undefined) roles.set(slot, role);
      }
      const sorted = [...roles.values()].sort().join();
      if (sorted !== 'follower,follower,leader') throw new Error(`the roles are ${sorted}`);
      return roles;
    });
  }

  statusOf(slot: Slot): Promise<ProcessStatus> {
    return this.in(slot).ask({ type: 'status' });
  }

  async #launch(slot: Slot): Promise<void> {
    const launched = this.#fork(slot, this.#optionsOf(slot));
    this.#slots.set(slot, launched);
    await this.until(`${slot} did not start`, () => this.statusOf(slot));
    await this.until(`${slot} did not begin to watch`, () => launched.ask({ type: 'observe' }));
  }

  #fork(slot: Slot | 'restored', options: ProcessSettings['options']): SoakProcess {
    const isLongLived = LONG_LIVED.includes(slot as Slot);
    const name = isLongLived ? slot : this.nameFor(slot);
    const version = isLongLived ? LAST_VERSION : this.#version;
    const settings = { name, seed: this.#seed, version, isLongLived, options };
    const flags = [...NODE_FLAGS, `--diagnostic-dir=${this.folder}`];
    const isMember = slot !== 'restored' && placeOf(slot) >= 0;
    const env = isMember ? this.#disks?.prepare(placeOf(slot)) : undefined;
    return this.fork(settings, flags, env);
  }

  #optionsOf(slot: Slot): ProcessSettings['options'] {
    const id = memberOf(slot);
    if (placeOf(slot) < 0) return { urls: this.urlsOf(MEMBERS), token: this.#token };
    return {
      id,
      data: join(this.folder, id),
      shared: id === 'c',
      members: this.listOf(MEMBERS),
      http: this.httpOf(id),
      secret: this.secret,
      token: this.#token,
      backups: { folder: join(this.folder, BACKUPS), ...SCHEDULE },
      ...RETENTION,
    };
  }
}
