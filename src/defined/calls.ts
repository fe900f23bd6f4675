// The caller's side of a defined machine: a method for each command and each query.
import type { Proposer, ReadOptions } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { checkArgument, withMethods } from '../lib/check-arguments.ts';
import { UnsupportedValue } from '../msgpackr/index.ts';
import type { CheckedDefinition } from './check-definition.ts';
import {
  type MachineCall,
  type MachineReply,
  REFUSED,
  RETURNED,
  THREW,
  unwrap,
  wrap,
} from './envelopes.ts';
import { MachineError } from './machine-error.ts';

type CallTarget = Proposer<MachineCall, MachineReply, MachineCall, MachineReply>;
type CallMethod = (input?: unknown, options?: ReadOptions) => Promise<unknown>;

const PROPOSER = withMethods('propose');

export function callsOn({ commands, queries }: CheckedDefinition, given: unknown): object {
  checkArgument('on: proposer', given, PROPOSER);
  const target = given as CallTarget;
  const methods: [string, CallMethod][] = [];
  for (const [name, { since }] of commands) {
    const method: CallMethod = async (input, options) => {
      const { index, result } = await target.propose(callOf(name, since, input), options);
      return open(name, result, index);
    };
    methods.push([name, method]);
  }
  for (const [name, { since }] of queries) {
    const method: CallMethod = async (input, options) => {
      if (typeof target.read !== 'function') {
        const message = `${name}: a session answers no queries; call it on the node`;
        throw new CoxswainError('ERR_INVALID_OPTION', message, { outcome: 'not-applied' });
      }
      return open(name, await target.read(callOf(name, since, input), options));
    };
    methods.push([name, method]);
  }
  return Object.fromEntries(methods);
}

/** Throws ERR_COMMAND_ENCODING. */
export function callOf(name: string, since: number, input: unknown): MachineCall {
  try {
    return [name, since, wrap(input, 'input')];
  } catch (error) {
    if (!(error instanceof UnsupportedValue)) throw error;
    const details = { outcome: 'not-applied', cause: error } as const;
    throw new CoxswainError('ERR_COMMAND_ENCODING', `${name}: ${error.message}`, details);
  }
}

/** Returns the value of a reply, or throws its error. A query has no `index`. */
function open(name: string, reply: MachineReply, index?: number): unknown {
  const position = index === undefined ? {} : { index };
  switch (Array.isArray(reply) ? reply[0] : undefined) {
    case RETURNED:
      return unwrap(reply[1]);
    case THREW: {
      const [, errorName, message, code] = reply as Extract<MachineReply, { 0: 1 }>;
      throw new MachineError(errorName, message, code);
    }
    case REFUSED:
      throw refusal(reply[1] as string, `${name}: ${reply[2]}`, position);
    default: {
      const message = `${name}: the state machine behind this proposer is not from defineMachine`;
      throw new CoxswainError('ERR_INVALID_OPTION', message, { outcome: 'unknown', ...position });
    }
  }
}

function refusal(reason: string, message: string, position: { index?: number }): CoxswainError {
  if (reason === 'result' || reason === 'async') {
    const outcome = position.index === undefined ? 'not-applied' : 'unknown';
    return new CoxswainError('ERR_COMMAND_ENCODING', message, { outcome, ...position });
  }
  const retryable = reason === 'version';
  const code = retryable ? 'ERR_VERSION_UNSUPPORTED' : 'ERR_INVALID_OPTION';
  return new CoxswainError(code, message, { outcome: 'not-applied', retryable, ...position });
}
