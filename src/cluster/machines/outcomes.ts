// Folds the outcome of each command of one machine into a hash, which members compare. It costs the
// same for any state. The messages of errors are left out: versions of Node.js word them
// differently.
import { type MachineReply, REFUSED, THREW } from '../../defined/index.ts';
import { MAX_LISTED, type MachineReport } from '../rules/index.ts';

/** The outcomes between two checks. */
export interface OutcomeWindow extends Pick<MachineReport, 'each' | 'from' | 'outcomes'> {
  /** The name and the entry of each command that `each` has a hash of. */
  readonly commands: readonly (readonly [name: string, index: number])[];
}

const DOUBLE = new DataView(new ArrayBuffer(8));

export class Outcomes {
  #from: number;
  #hash = 0;
  #commands: (readonly [name: string, index: number])[] = [];
  readonly #each = Buffer.alloc(2 * MAX_LISTED);

  /** `from` is the entry after which all outcomes will be added, or 0. */
  constructor(from: number) {
    this.#from = from;
  }

  add(name: string, index: number, reply: MachineReply): void {
    let hash: number;
    if (reply[0] === THREW) hash = fold(fold(THREW, reply[1]), reply[3]);
    else hash = fold(reply[0], reply[0] === REFUSED ? undefined : reply[1]);
    this.#hash = mix(this.#hash, hash);
    const { length } = this.#commands;
    if (length === MAX_LISTED) return;
    this.#each.writeUInt16BE((hash ^ (hash >>> 16)) & 0xffff, 2 * length);
    this.#commands.push([name, index]);
  }

  /** Forgets the outcomes so far, which came from a state that is replaced. */
  spoil(): void {
    this.take(0);
  }

  /** Ends the window at this entry, and begins the next one. */
  take(index: number): OutcomeWindow {
    const commands = this.#commands;
    const each = new Uint8Array(this.#each.subarray(0, 2 * commands.length));
    const window = { from: this.#from, outcomes: this.#hash, each, commands };
    this.#from = index;
    this.#hash = 0;
    this.#commands = [];
    return window;
  }
}

/** A value in a reply is bytes, or a small tree of plain values. */
function fold(seed: number, value: unknown): number {
  let hash = mix(seed, (typeof value).length);
  if (typeof value === 'number') {
    DOUBLE.setFloat64(0, Number.isNaN(value) ? 0.1 : value);
    return mix(mix(hash, DOUBLE.getInt32(0)), DOUBLE.getInt32(4));
  }
  if (typeof value === 'string') {
    for (let at = 0; at < value.length; at++) hash = mix(hash, value.charCodeAt(at));
    return mix(hash, value.length);
  }
  if (typeof value !== 'object' || value === null) return mix(hash, value === true ? 1 : 0);
  if (value instanceof Uint8Array) for (const byte of value) hash = mix(hash, byte);
  else if (Array.isArray(value)) for (const item of value) hash = fold(hash, item);
  else for (const key in value) hash = fold(fold(hash, key), Reflect.get(value, key));
  return mix(hash, 2);
}

function mix(hash: number, word: number): number {
  const product = Math.imul(hash ^ word, 0x9e3779b1) + 0x5f356495;
  return (product << 13) | (product >>> 19);
}
