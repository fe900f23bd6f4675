// The option `holdVersions`: keeps a member from agreeing to the new versions in its build.
//
// An operator ends the hold by writing a key, which a member of 0.8.0 applies like any other. That
// write counts only for the processes that had caught up before it. So it never activates a build
// that is deployed later, such as the correction of a migration that has failed.
//
// A new cluster has no release to go back to. Its founders write their versions into the key, so
// that a first member which joins late does not hold those either.
import type { KvCommand, KvMachine } from '../../../kv/index.ts';
import { readClusterKey, writeOfClusterKey } from './cluster-keys.ts';
import type { MachineVersions } from './commands.ts';

interface Activation {
  readonly founders?: { readonly keys: number; readonly machines: MachineVersions };
}

const KEY = 'activation';

export function activationCommand(): KvCommand {
  return writeOfClusterKey(KEY, {});
}

export class VersionHold {
  /** What a founder has to log. */
  foundingCommand: KvCommand | undefined;
  readonly #keys: KvMachine;
  readonly #build: Activation['founders'];
  #isOn: boolean;
  /** The revision of the keys when this member had caught up, and at its last look. */
  #startRevision = Number.POSITIVE_INFINITY;
  #lookedAt = -1;

  constructor(keys: KvMachine, machines: MachineVersions, isOn: boolean) {
    this.#keys = keys;
    this.#build = { keys: keys.version, machines };
    this.#isOn = isOn;
  }

  get isOn(): boolean {
    if (!this.#isOn || this.#keys.revision === this.#lookedAt) return this.#isOn;
    this.#lookedAt = this.#keys.revision;
    const { revision = 0, value } = readClusterKey<Activation>(this.#keys, KEY) ?? {};
    const isFirstBuild = JSON.stringify(value?.founders) === JSON.stringify(this.#build);
    const isActivated = revision > this.#startRevision && value?.founders === undefined;
    this.#isOn = !isFirstBuild && !isActivated;
    return this.#isOn;
  }

  get isCaughtUp(): boolean {
    return this.#startRevision !== Number.POSITIVE_INFINITY;
  }

  /** The highest version of the keys to which this member agrees. */
  get keysVersion(): number {
    return this.isOn ? this.#keys.leastVersion : this.#keys.version;
  }

  caughtUp(): void {
    this.#startRevision = Math.min(this.#startRevision, this.#keys.revision);
  }

  /** This process bootstraps the cluster. */
  founded(): void {
    if (this.#isOn) this.foundingCommand = writeOfClusterKey(KEY, { founders: this.#build });
    this.#isOn = false;
  }
}
