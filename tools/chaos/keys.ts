// Chooses the registers that clients use. Each is given up before its history takes too long to
// check.
import type { Random } from '../../src/testkit/index.ts';

const AT_A_TIME = 6;
const MAX_CALLS = 300;
const MAX_UNKNOWN = 8;

export interface Key {
  readonly name: string;
  /** The last known value. */
  last: number | null;
  calls: number;
  unknown: number;
}

export class Keys {
  readonly #atATime: number;
  #keys: Key[] = [];
  #count = 0;

  constructor(atATime: number = AT_A_TIME) {
    this.#atATime = atATime;
  }

  pick(random: Random): Key {
    const at = random.integer(0, this.#atATime - 1);
    const key = this.#keys[at];
    if (key !== undefined && key.calls < MAX_CALLS && key.unknown < MAX_UNKNOWN) return key;
    const fresh = { name: `${this.#count++}`, last: null, calls: 0, unknown: 0 };
    this.#keys[at] = fresh;
    return fresh;
  }

  /** Replaces all registers with new ones. */
  renew(): void {
    this.#keys = [];
  }
}
