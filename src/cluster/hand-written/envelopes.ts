// The calls of a machine that is written by hand travel in the envelopes of defined machines, so
// they share their sessions and their rights. The input is a value for the default codec.
//
//   command  ['propose', 1, command]    reply  [RETURNED, the encoded result]
//   query    ['read', 0, query]         reply  [RETURNED, the answer]
import { type MachineCall, type MachineReply, REFUSED, RETURNED } from '../../defined/index.ts';
import { CoxswainError } from '../../errors.ts';
import { msgpack } from '../../formats/index.ts';

export const PROPOSE = 'propose';
export const READ = 'read';

export class Envelopes {
  readonly #machine: string;
  readonly #codec = msgpack<unknown>();

  constructor(machine: string) {
    this.#machine = machine;
  }

  /** The call has a copy of the command. Throws ERR_COMMAND_ENCODING. */
  command(command: unknown, what: string = 'the command'): MachineCall {
    try {
      // The outer list stands for the rest of the envelope, since the codec limits the depth.
      const bytes = this.#codec.encode([[PROPOSE, 1, command]]);
      return (this.#codec.decode(bytes) as [MachineCall])[0];
    } catch (cause) {
      const message = `${this.#machine}.${PROPOSE}: ${what} cannot be encoded: ${textOf(cause)}`;
      throw new CoxswainError('ERR_COMMAND_ENCODING', message, { outcome: 'not-applied', cause });
    }
  }

  /** Encodes the result at once, because it may be a part of the state. */
  reply(result: unknown): MachineReply {
    try {
      return [RETURNED, this.#codec.encode(result)];
    } catch (cause) {
      const why = textOf(cause);
      return [
        REFUSED,
        'result',
        `the command was applied, but its result cannot be encoded: ${why}`,
      ];
    }
  }

  result(bytes: unknown): unknown {
    return this.#codec.decode(bytes as Uint8Array);
  }
}

export function textOf(thrown: unknown): string {
  return thrown instanceof Error ? thrown.message : String(thrown);
}
