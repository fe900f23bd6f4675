// The calls of a machine that is written by hand travel in the envelopes of defined machines, so
// they share their sessions and their rights. The input is a value for the default codec.
//
//   command  ['propose', 1, command]    reply  [RETURNED, the encoded result]
//   query    ['read', 0, query]         reply  [RETURNED, the answer]

import { CoxswainError } from '../../../errors.ts';
import { msgpack } from '../../../formats/index.ts';
import { pathStep } from '../../../host/index.ts';
import { isPlainObject } from '../../../lib/check-arguments.ts';
import { messageOf } from '../../../lib/error-helpers.ts';
import { type MachineCall, type MachineReply, REFUSED, RETURNED } from '../../index.ts';

export const PROPOSE = 'propose';
export const READ = 'read';
const MAX_STEPS = 16;
const MAX_PATH_LENGTH = 200;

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
      const why = this.#explain(command, 'command', cause);
      const message = `${this.#machine}.${PROPOSE}: ${what} cannot be encoded: ${why}`;
      throw new CoxswainError('ERR_COMMAND_ENCODING', message, { outcome: 'not-applied', cause });
    }
  }

  /** Encodes the result at once, because it may be a part of the state. */
  reply(result: unknown): MachineReply {
    try {
      return [RETURNED, this.#codec.encode(result)];
    } catch (cause) {
      const why = this.#explain(result, 'result', cause);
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

  /** The codec does not say where it has failed, so this follows the parts that it refuses. */
  #explain(value: unknown, root: string, cause: unknown): string {
    const ancestors = new Set<unknown>();
    let path = root;
    for (let part = value; ancestors.size < MAX_STEPS;) {
      if (ancestors.has(part)) return `${path} contains itself`;
      ancestors.add(part);
      const step = this.#refusedIn(part);
      if (step === undefined) break;
      path += step[0];
      part = step[1];
    }
    return `${path.slice(0, MAX_PATH_LENGTH).replace(/\p{Surrogate}/gu, '')}: ${messageOf(cause)}`;
  }

  #refusedIn(value: unknown): readonly [step: string, part: unknown] | undefined {
    let step: readonly [string, unknown] | undefined;
    try {
      const entries = Array.isArray(value)
        ? value.entries()
        : isPlainObject(value)
          ? Object.entries(value)
          : [];
      for (const [key, part] of entries) {
        step = [pathStep(key), part];
        this.#codec.encode(part);
      }
      return undefined;
    } catch {
      return step;
    }
  }
}
