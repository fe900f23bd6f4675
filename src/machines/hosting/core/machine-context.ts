// The context with which one custom machine applies an entry.
//
// The problem: a tick goes to all machines, and so does a new set of versions. A machine that is
// being encoded takes its step later, and that timing differs between members. If the machines
// share one random generator, they draw their numbers in another order on each member.
//
// The rule: each machine has its own generator at each entry, seeded with the index and its name.
// Entries from before that version of the keys are replayed as they ran.
import type { ApplyContext } from '../../../contracts/index.ts';
import { KV_SINCE } from '../../../kv/internal.ts';
import { encodeWtf8 } from '../../../lib/encodings.ts';
import { fingerprint } from '../../../lib/fingerprint.ts';
import { createPrng, nextFloat, type Prng } from '../../../lib/prng.ts';

export interface VersionedMachine {
  readonly name: string;
  readonly version: number;
  readonly birth?: string | undefined;
}

export class MachineContext implements ApplyContext {
  readonly index: number;
  readonly term: number;
  readonly timeMs: number;
  readonly wallMs: number;
  readonly session: number | undefined;
  readonly machineVersion: number;
  readonly #entry: ApplyContext;
  readonly #name: string;
  /** It is read when the entry arrives, because the step may be taken after later entries. */
  readonly #instanceId: string | undefined;
  #prng: Prng | undefined;

  /** `entry` has the version of the keys. */
  constructor(entry: ApplyContext, { birth, name, version }: VersionedMachine) {
    this.index = entry.index;
    this.term = entry.term;
    this.timeMs = entry.timeMs;
    this.wallMs = entry.wallMs ?? entry.timeMs;
    this.session = entry.session;
    this.machineVersion = version;
    this.#entry = entry;
    this.#name = name;
    this.#instanceId = birth;
  }

  /** Tells the ids of its messages from those of other clusters and machines. */
  get origin(): string {
    return `${this.#instanceId ?? ''} ${this.#name}`;
  }

  get keysVersion(): number {
    return this.#entry.machineVersion;
  }

  /** It is bound, so that a machine can destructure its context. */
  readonly random = (): number => {
    if (this.#prng === undefined && this.#isShared) return this.#entry.random();
    this.#prng ??= this.#newGenerator();
    return nextFloat(this.#prng);
  };

  /** The same context with its random numbers from their start, for a step that is repeated. */
  rewound(): MachineContext {
    const again = new MachineContext(this.#entry, {
      name: this.#name,
      birth: this.#instanceId,
      version: this.machineVersion,
    });
    again.#prng = this.#newGenerator();
    return again;
  }

  get #isShared(): boolean {
    return this.#entry.machineVersion < KV_SINCE.separateRandom;
  }

  #newGenerator(): Prng {
    if (this.#isShared) return createPrng(this.index);
    const name = encodeWtf8(this.#name);
    return createPrng(this.index, fingerprint(name, 0, name.length));
  }
}
