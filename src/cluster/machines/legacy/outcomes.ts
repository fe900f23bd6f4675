// Folds the outcome of each command of one machine into a hash, which members compare. It costs the
// same for any state. The messages of errors are left out: versions of Node.js word them
// differently.
import {
  errorIn,
  foldValue,
  kindOfReply,
  type MachineReply,
  mix,
  REFUSED,
  THREW,
  valueOfReply,
} from '../../../machines/defined/index.ts';
import { MAX_LISTED, type MachineReport } from '../../rules/index.ts';

export type CallKind = 'command' | 'timer' | 'message';

export interface ListedCall {
  readonly name: string;
  readonly index: number;
  readonly kind: CallKind;
}

/** The outcomes between two checks. */
export interface OutcomeWindow
  extends Pick<MachineReport, 'each' | 'failures' | 'from' | 'outcomes'> {
  /** The name and the entry of each command or timer that `each` has a hash of. */
  readonly commands: readonly ListedCall[];
}

export class Outcomes {
  #from: number;
  #hash = 0;
  #failures = 0;
  #commands: ListedCall[] = [];
  readonly #each = Buffer.alloc(2 * MAX_LISTED);

  /** `from` is the entry after which all outcomes will be added, or 0. */
  constructor(from: number) {
    this.#from = from;
  }

  add(name: string, index: number, reply: MachineReply, kind: CallKind = 'command'): void {
    const outcome = kindOfReply(reply) as number;
    const hash = hashOf(outcome, reply);
    this.#hash = mix(this.#hash, hash);
    if (outcome === THREW) this.#failures++;
    const { length } = this.#commands;
    if (length === MAX_LISTED) return;
    this.#each.writeUInt16BE((hash ^ (hash >>> 16)) & 0xffff, 2 * length);
    this.#commands.push({ name, index, kind });
  }

  /** Forgets the outcomes so far, which came from a state that is replaced. */
  spoil(): void {
    this.take(0);
  }

  /** Ends the window at this entry, and begins the next one. */
  take(index: number): OutcomeWindow {
    const commands = this.#commands;
    const each = new Uint8Array(this.#each.subarray(0, 2 * commands.length));
    const window = {
      from: this.#from,
      outcomes: this.#hash,
      failures: this.#failures,
      each,
      commands,
    };
    this.#from = index;
    this.#hash = 0;
    this.#failures = 0;
    this.#commands = [];
    return window;
  }
}

function hashOf(kind: number, reply: MachineReply): number {
  const thrown = kind === THREW ? errorIn(reply) : undefined;
  if (thrown !== undefined) return foldValue(foldValue(THREW, thrown.name), thrown.code);
  return foldValue(kind, kind === REFUSED ? undefined : valueOfReply(reply));
}
