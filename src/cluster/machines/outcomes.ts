// Folds the outcome of each command of one machine into a hash, which members compare. It costs the
// same for any state. The messages of errors are left out: versions of Node.js word them
// differently.
import { foldValue, type MachineReply, mix, REFUSED, THREW } from '../../machines/defined/index.ts';
import { MAX_LISTED, type MachineReport } from '../rules/index.ts';

export type CallKind = 'command' | 'timer';
type ListedCall = readonly [name: string, index: number, kind: CallKind];

/** The outcomes between two checks. */
export interface OutcomeWindow extends Pick<MachineReport, 'each' | 'from' | 'outcomes'> {
  /** The name and the entry of each command or timer that `each` has a hash of. */
  readonly commands: readonly ListedCall[];
}

export class Outcomes {
  #from: number;
  #hash = 0;
  #commands: ListedCall[] = [];
  readonly #each = Buffer.alloc(2 * MAX_LISTED);

  /** `from` is the entry after which all outcomes will be added, or 0. */
  constructor(from: number) {
    this.#from = from;
  }

  add(name: string, index: number, reply: MachineReply, kind: CallKind = 'command'): void {
    let hash: number;
    if (reply[0] === THREW) hash = foldValue(foldValue(THREW, reply[1]), reply[3]);
    else hash = foldValue(reply[0], reply[0] === REFUSED ? undefined : reply[1]);
    this.#hash = mix(this.#hash, hash);
    const { length } = this.#commands;
    if (length === MAX_LISTED) return;
    this.#each.writeUInt16BE((hash ^ (hash >>> 16)) & 0xffff, 2 * length);
    this.#commands.push([name, index, kind]);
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
