// Which of the versions in this build a member agrees to activate, and tells the others so.
import { type Announcement, type MachineVersion, versionIn } from '../../../cluster/rules/index.ts';
import type { CoxswainError } from '../../../errors.ts';
import type { KvMachine } from '../../../kv/index.ts';
import { KV_SINCE } from '../../../kv/internal.ts';
import type { MachineVersions } from './commands.ts';
import { misspelling } from './require-machine.ts';
import { VersionHold } from './version-hold.ts';

/** Implemented by `ClusterMachine`. */
export interface ReleasedMachines {
  readonly supported: MachineVersions;
  readonly versions: MachineVersions;
  readonly missing: readonly string[];
  readonly removed: readonly string[];
}

export interface ReleaseOptions {
  readonly holdVersions?: boolean | undefined;
  readonly retired?: readonly string[] | undefined;
}

export class MemberRelease {
  readonly hold: VersionHold;
  /** The names that are declared as `null`. */
  readonly retired: readonly string[];
  /** Returns the active version of the keys. The keys themselves learn it at their next change. */
  activeKeysVersion: () => number;
  readonly #machines: ReleasedMachines;
  readonly #keysVersion: number;

  constructor(machines: ReleasedMachines, keys: KvMachine, options: ReleaseOptions) {
    this.#machines = machines;
    this.#keysVersion = keys.version;
    this.hold = new VersionHold(keys, machines.supported, options.holdVersions === true);
    this.retired = options.retired ?? [];
    this.activeKeysVersion = () => keys.versionInForce;
  }

  /** The versions of this build, apart from the machines that must not start at all. */
  get wanted(): MachineVersions {
    const { removed, supported, versions } = this.#machines;
    const mayAdd = this.#forgotten === undefined;
    return supported.filter(
      (own) => !removed.includes(own[0]) && (mayAdd || versionIn(versions, own) > 0),
    );
  }

  /** Those versions, with the active one in the place of each that is held. */
  get offered(): MachineVersions {
    if (!this.hold.isOn) return this.wanted;
    return this.wanted.flatMap((own): MachineVersions => {
      const active = versionIn(this.#machines.versions, own);
      if (active === 0) return this.#canLeave(own) ? [own] : [];
      return [own.with(1, active) as unknown as MachineVersion];
    });
  }

  get announced(): Pick<Announcement, 'held' | 'keys' | 'machines' | 'retired'> {
    const { hold, offered: machines, retired } = this;
    const more = {
      ...(hold.isOn && { held: this.wanted }),
      ...(retired.length > 0 && { retired }),
    };
    return { machines, keys: this.#keysVersion, ...more };
  }

  /** Why a new machine of this build does not start. */
  get suspicion(): CoxswainError | undefined {
    const forgotten = this.#forgotten;
    if (forgotten === undefined) return undefined;
    const { removed, supported, versions } = this.#machines;
    const added = supported.find((own) => !removed.includes(own[0]) && !versionIn(versions, own));
    return added && misspelling(forgotten, added[0]);
  }

  get #forgotten(): string | undefined {
    return this.#machines.missing.find((name) => !this.retired.includes(name));
  }

  /** A new machine need not wait if a build without it can come back, which 0.8.0 cannot. */
  #canLeave([, , handWritten]: MachineVersion): boolean {
    const isPast = this.activeKeysVersion() >= KV_SINCE.removedMachines;
    return this.hold.isCaughtUp && handWritten === undefined && isPast;
  }
}
