// The state machine behind `defineMachine`: it runs the host's functions on one state.
//
// Snapshot: format u8 · the version of the state u32 · the state. Format 1 has it as `msgpackr()`
// encodes it. Format 2 has it in slices, and is written by `openCluster` once all members read it.
import { createHash } from 'node:crypto';
import type { ApplyContext, OwnCommandContext, StateMachine } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import { invalidOption, isThenable } from '../host/index.ts';
import { frameError } from '../lib/bytes.ts';
import { isObject } from '../lib/check-arguments.ts';
import { decodeValue, encodeValue, UnsupportedValue } from '../msgpackr/index.ts';
import type { CheckedDefinition, NamedFunction } from './check-definition.ts';
import {
  isCall,
  type MachineCall,
  type MachineDescription,
  type MachineReply,
  MIGRATE,
  QUERY,
  REFUSED,
  RETURNED,
  replyOf,
  unwrap,
} from './envelopes.ts';
import { codeOf, type MachineCode } from './machine-code.ts';
import { isExhaustion, replyToError } from './machine-error.ts';
import { encodeSlices } from './slices/encode-slices.ts';
import { SliceReader } from './slices/slice-reader.ts';

const [WHOLE_FORMAT, SLICED_FORMAT] = [1, 2];
const HEADER_BYTES = 5;
const MALFORMED: MachineReply = [
  REFUSED,
  'malformed',
  'this is no call of a defined machine; call it through on(proposer)',
];

export class FunctionMachine
  implements StateMachine<MachineCall, MachineReply, MachineCall, MachineReply>
{
  readonly version: number;
  readonly returnsCopies = true;
  readonly ownCommand?: (context: OwnCommandContext) => MachineCall | undefined;
  readonly #definition: CheckedDefinition;
  readonly #first: Uint8Array;
  #state: unknown;
  /** The version to which the state has been migrated. */
  #stateVersion = 1;

  /** Throws ERR_INVALID_OPTION if the first state is no object, or cannot be saved. */
  constructor(definition: CheckedDefinition) {
    this.#definition = definition;
    this.version = definition.version;
    this.#first = encodeFirstState(definition);
    // A copy, so members in one process share nothing even if `state` returns a constant.
    this.#state = decodeValue(this.#first);
    // Queries would otherwise see the old state until somebody happens to send a command.
    if (this.version > 1) {
      this.ownCommand = ({ machineVersion }) =>
        machineVersion > this.#stateVersion ? MIGRATE : undefined;
    }
  }

  get state(): unknown {
    return this.#state;
  }

  get code(): MachineCode {
    return codeOf(this.#definition, this.#first);
  }

  /** The names of the commands that may be logged when the state has reached its quota. */
  get whenFull(): readonly string[] {
    return [...this.#definition.commands].flatMap(([name, each]) => (each.whenFull ? [name] : []));
  }

  /** With `keepsMessages`, a session also stores the message of a built-in error. */
  apply(call: MachineCall, context: ApplyContext, keepsMessages: boolean = false): MachineReply {
    if (context.machineVersion > this.#stateVersion) this.#migrate(context.machineVersion);
    if (!isCall(call)) return MALFORMED;
    const [name, since, input] = call;
    // The simulator sends some reads through the log.
    if (since === QUERY) return this.query(call);
    if (name === '') return [RETURNED, undefined];
    if (since > this.#stateVersion) return notInForce(since, this.#stateVersion);
    const handler = this.#definition.commands.get(name);
    // Other members may know the command and run it, so no answer would be the same on all.
    if (handler === undefined || handler.since > this.#stateVersion) {
      const message =
        `the log has the command '${name}', which version ${this.#stateVersion} lacks in this ` +
        'code; start this member with the code that sent it. A new command needs a new version ' +
        'and since, and an old one must not be removed';
      throw new CoxswainError('ERR_VERSION_UNSUPPORTED', message);
    }
    return this.#run(handler, input, context, context.session !== undefined && !keepsMessages);
  }

  query(call: MachineCall): MachineReply {
    if (!isCall(call)) return MALFORMED;
    const [name, , input] = call;
    const machineVersion = this.#stateVersion;
    const { commands, queries } = this.#definition;
    if (name === '') {
      const description: MachineDescription = {
        version: machineVersion,
        commands: [...commands.keys()],
        since: [...commands.values()].map(({ since }) => since),
      };
      return [RETURNED, description];
    }
    const handler = queries.get(name);
    if (handler === undefined) {
      return [REFUSED, 'unknown', 'the state machine of this member has no such query'];
    }
    if (handler.since > machineVersion) return notInForce(handler.since, machineVersion);
    return this.#run(handler, input, { machineVersion }, false);
  }

  snapshot(): readonly Uint8Array[] {
    return [this.#header(WHOLE_FORMAT), encodeValue(this.#state, 'state')];
  }

  /** A snapshot of format 2: the header, and the slices that follow it. */
  slices(): readonly [header: Uint8Array, slices: ReturnType<typeof encodeSlices>] {
    return [this.#header(SLICED_FORMAT), encodeSlices(this.#state)];
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const [all, slices] = [[] as Uint8Array[], new SliceReader()];
    let header = Buffer.alloc(0);
    for await (const chunk of chunks) {
      const missing = HEADER_BYTES - header.length;
      if (missing > 0) header = Buffer.concat([header, chunk.subarray(0, missing)]);
      if (header[0] === SLICED_FORMAT) slices.add(chunk.subarray(missing));
      else all.push(chunk.subarray(missing));
    }
    const [format] = header;
    if (header.length < HEADER_BYTES || (format !== WHOLE_FORMAT && format !== SLICED_FORMAT)) {
      throw frameError('the snapshot is not from a defined machine, or is from a newer release');
    }
    const version = header.readUInt32BE(1);
    if (version > this.version) {
      const message = `the snapshot has version ${version}, but this code supports ${this.version}`;
      throw new CoxswainError('ERR_VERSION_UNSUPPORTED', message);
    }
    this.#state = format === SLICED_FORMAT ? slices.state : decodeValue(Buffer.concat(all));
    this.#stateVersion = version;
  }

  digest(): string {
    const hash = createHash('sha256');
    for (const chunk of this.snapshot()) hash.update(chunk);
    return hash.digest('hex');
  }

  #header(format: number): Uint8Array {
    const header = Buffer.of(format, 0, 0, 0, 0);
    header.writeUInt32BE(this.#stateVersion, 1);
    return header;
  }

  #run(
    { run }: NamedFunction,
    wrapped: unknown,
    context: unknown,
    isStored: boolean,
  ): MachineReply {
    let input: unknown;
    let result: unknown;
    try {
      input = unwrap(wrapped);
    } catch (error) {
      if (isExhaustion(error)) throw error;
      return MALFORMED;
    }
    try {
      result = run(this.#state, input, context);
    } catch (error) {
      if (isExhaustion(error)) throw error;
      return replyToError(error, isStored);
    }
    if (isThenable(result)) {
      // An unhandled rejection would end the process of every member.
      Promise.resolve(result).catch(() => undefined);
      return [REFUSED, 'result', 'it returned a promise; commands and queries must be synchronous'];
    }
    try {
      return replyOf(result);
    } catch (error) {
      if (!(error instanceof UnsupportedValue)) throw error;
      return [REFUSED, 'result', error.message];
    }
  }

  #migrate(to: number): void {
    const { migrate } = this.#definition;
    for (; this.#stateVersion < to; this.#stateVersion++) {
      const next = migrate?.(this.#state, this.#stateVersion);
      if (next !== undefined) this.#state = checkState('the result of migrate', next);
    }
  }
}

function encodeFirstState({ state }: CheckedDefinition): Uint8Array {
  const first = checkState('the result of state', state());
  try {
    // The bytes may be a view of a buffer that is much longer.
    return new Uint8Array(encodeValue(first, 'state'));
  } catch (error) {
    if (!(error instanceof UnsupportedValue)) throw error;
    const details = { outcome: 'not-applied', cause: error } as const;
    throw new CoxswainError('ERR_INVALID_OPTION', `defineMachine: ${error.message}`, details);
  }
}

function checkState(name: string, state: unknown): object {
  if (isObject(state) && !isThenable(state)) return state;
  const accepted = 'an object, an array, a map or a set, which commands change in place';
  throw invalidOption(`defineMachine: ${name}`, state, accepted);
}

/** The reply is the same on a member that does not know the name. */
function notInForce(since: number, inForce: number): MachineReply {
  const message =
    `it needs version ${since} of the state machine, and version ${inForce} is in force; ` +
    'the version rises once every member runs code that has it';
  return [REFUSED, 'version', message];
}
