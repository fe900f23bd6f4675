// Checks the input of a call by its schema, in the caller and before anything is sent. The call
// gets both forms of its input, since only its sender knows whether the leader parses a raw one.
//
// A schema may be asynchronous. Commands must be sent in the order in which they were called, so
// while one is being checked, later ones wait behind it, with or without a schema of their own.
import { isDeepStrictEqual } from 'node:util';
import type { Clock, ReadOptions, WaitOptions } from '../../contracts/index.ts';
import {
  andThen,
  checkBySchema,
  checkText,
  isThenable,
  SendOrder,
  type StandardSchema,
  withWaitOptions,
} from '../../host/index.ts';
import { ANYTHING, checkOptions, guard, WAIT, wrongArgument } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import { checksumOfInput } from '../envelopes/call-checksum.ts';
import {
  callOf,
  inputOfCall,
  keyedCallOf,
  MAX_ID_BYTES,
  type MachineCall,
  QUERY,
  rawCallOf,
  subjectOf,
  unwrap,
} from '../envelopes/envelopes.ts';
import type { NamedFunction } from './check-definition.ts';
import type { CommandOptions } from './definition.ts';
import { ignoredFields } from './ignored-fields.ts';

export type CallMethod = (input?: unknown, options?: ReadOptions) => Promise<unknown>;

export interface CheckedCall {
  readonly parsed: MachineCall;
  /** The same as `parsed` if the schema is asynchronous, or only its output can be encoded. */
  readonly raw: MachineCall;
  /** The call with the input as it was given, if `raw` is not that call. */
  readonly given?: MachineCall | undefined;
  /** The error of the schema. Such a call only asks for the result that its key has. */
  readonly refusal?: unknown;
}

type SendCall = (call: CheckedCall, options?: ReadOptions) => Promise<unknown>;

/** As long as a request of a node may take by default. */
const CHECK_MS = 10_000;
const NO_FIELDS: readonly never[] = [];
/** The leader looks for a call's key first, and then refuses a call that needs this version. */
const NO_VERSION = Number.MAX_SAFE_INTEGER;
const READ = { ...WAIT, consistency: ANYTHING };
const KEYED = { ...WAIT, idempotencyKey: guard(ANYTHING) };

export class InputChecks {
  readonly #machine: string | undefined;
  readonly #clock: Clock;
  readonly #closing: AbortSignal | undefined;
  readonly #order = new SendOrder();

  constructor(machine: string | undefined, clock: Clock, closing: AbortSignal | undefined) {
    this.#closing = closing;
    this.#clock = clock;
    this.#machine = machine;
  }

  command(name: string, { input: schema, since }: NamedFunction, send: SendCall): CallMethod {
    const subject = subjectOf(this.#machine, name);
    const check = this.checkOf(name, since, schema, subject);
    const sendChecked: SendCall = (call, options) =>
      call.refusal === undefined
        ? send(call, options)
        : send(call, options).catch((error) => {
            throw error?.code === 'ERR_VERSION_UNSUPPORTED' ? call.refusal : error;
          });
    return marked(schema, (input, given) => {
      try {
        if (isSecondInput(given)) throw secondInput(subject, given);
        const key = keyIn(subject, given);
        const options = key === undefined ? given : withoutKey(given as CommandOptions);
        // The call has a copy of the input, so the caller may change its own while this waits.
        const plain = check(input, key !== undefined);
        const call = key === undefined ? plain : andThen(plain, (each) => withKey(each, key));
        if (!isThenable(call) && !this.#order.isBusy) return sendChecked(call, options);
        const startMs = this.#clock.now();
        return this.#order.send(
          (earlier) =>
            inTime(subject, Promise.all([call, earlier]), options, this.#clock, this.#closing),
          ([checked]) => sendChecked(checked, remaining(options, startMs, this.#clock)),
        );
      } catch (error) {
        return Promise.reject(error);
      }
    });
  }

  query(name: string, schema: StandardSchema | undefined, send: SendCall): CallMethod {
    const subject = subjectOf(this.#machine, name);
    const check = this.checkOf(name, QUERY, schema, subject);
    const checkAndSend: CallMethod = async (input, options) => {
      const call = check(input);
      if (!isThenable(call)) return send(call, options);
      const startMs = this.#clock.now();
      return send(
        await inTime(subject, call, options, this.#clock, this.#closing),
        remaining(options, startMs, this.#clock),
      );
    };
    return marked(schema, (input, options) =>
      isSecondInput(options)
        ? Promise.reject(secondInput(subject, options))
        : checkAndSend(input, options),
    );
  }

  checkOf(
    name: string,
    since: number,
    schema: StandardSchema | undefined,
    subject: string,
  ): (input: unknown, hasKey?: boolean) => CheckedCall | PromiseLike<CheckedCall> {
    const toCall = (input: unknown) => callOf(name, since, input, this.#machine);
    return (input, hasKey) => {
      if (schema === undefined) {
        const parsed = toCall(input);
        return { parsed, raw: rawCallOf(parsed, NO_FIELDS) };
      }
      // A schema may change its input.
      const exact = unlessRefused(() => toCall(input));
      const given = exact ?? unlessRefused(() => toCall(structuredClone(input)));
      // A schema may refuse a retry whose first call it has accepted, as after a release.
      const onlyRepeat = (refusal: unknown): CheckedCall => {
        if (!hasKey || given === undefined) throw refusal;
        const raw = rawCallOf(callOf(name, NO_VERSION, undefined), NO_FIELDS);
        return { parsed: given, raw, given, refusal };
      };
      let output: unknown;
      try {
        output = checkBySchema(schema, input, subject, 'input');
      } catch (refusal) {
        return onlyRepeat(refusal);
      }
      const onlyParsed = (result: unknown) => {
        const parsed = toCall(result);
        return { parsed, raw: parsed, given: exact };
      };
      if (isThenable(output)) return output.then(onlyParsed, onlyRepeat);
      if (given === undefined) return onlyParsed(output);
      if (exact === undefined && !parsesTo(schema, given, output)) return onlyParsed(output);
      const ignored = ignoredFields(schema, inputOfCall(given), output);
      return { parsed: toCall(output), raw: rawCallOf(given, ignored) };
    };
  }
}

function keyIn(subject: string, options: CommandOptions | undefined): string | undefined {
  if (!options || !('idempotencyKey' in options)) return undefined;
  checkOptions(subject, options, KEYED);
  checkText(`${subject}: idempotencyKey`, options.idempotencyKey, MAX_ID_BYTES);
  return options.idempotencyKey;
}

function withoutKey({ signal, timeoutMs }: CommandOptions): WaitOptions | undefined {
  return (signal ?? timeoutMs) === undefined ? undefined : { signal, timeoutMs };
}

/** The checksum is that of the given input, since a schema may fill in the time or a new field. */
function withKey({ given, parsed, raw, refusal }: CheckedCall, key: string): CheckedCall {
  return { parsed, raw: keyedCallOf(raw, [key, checksumOfInput(given ?? raw)]), refusal };
}

/** A schema may turn a value that cannot be encoded, such as a `URL`, into plain data. */
function unlessRefused<T>(attempt: () => T): T | undefined {
  try {
    return attempt();
  } catch {
    return undefined;
  }
}

/** The clone of a class instance is a plain object, which a schema may treat differently. */
function parsesTo(schema: StandardSchema, clone: MachineCall, output: unknown): boolean {
  const parse = () => checkBySchema(schema, unwrap(inputOfCall(clone)), '', 'input');
  const other = unlessRefused(parse);
  if (isThenable(other)) other.then(undefined, () => undefined);
  return other !== undefined && isDeepStrictEqual(other, output);
}

/** A member limits the input of a request that will meet a schema, and sees only these methods. */
function marked(schema: StandardSchema | undefined, method: CallMethod): CallMethod {
  return Object.defineProperty(method, 'hasSchema', { value: schema !== undefined });
}

function isSecondInput(options: unknown): boolean {
  return options !== undefined && typeof options !== 'object';
}

function secondInput(subject: string, options: unknown): Error {
  const accepted = 'options. A call has one input, so put several values into an object';
  return wrongArgument(`${subject}: the second argument`, options, accepted);
}

/** Returns the output of the schema. Throws ERR_INVALID_INPUT, or ERR_INVALID_OPTION. */
export function checkAtOnce(
  name: string,
  { input: schema }: NamedFunction,
  input: unknown,
): unknown {
  if (schema === undefined) return input;
  const checked = checkBySchema(schema, input, name, 'input');
  if (!isThenable(checked)) return checked;
  Promise.resolve(checked).catch(() => undefined);
  const message = `call: the schema of '${name}' is asynchronous, so use on(proposer) instead`;
  throw invalidArgument(message);
}

export function inTime<T>(
  subject: string,
  checking: PromiseLike<T>,
  given: ReadOptions | undefined,
  clock: Clock,
  closing?: AbortSignal,
): Promise<T> {
  // If the signal is aborted already, nothing else handles a rejection of this promise.
  checking.then(undefined, () => undefined);
  const options = { ...given, timeoutMs: given?.timeoutMs ?? CHECK_MS };
  const cause = () => new Error('the input of this call or of an earlier one is being checked');
  const limits = { cause, clock, closing, outcome: 'not-applied', rules: READ } as const;
  return withWaitOptions(subject, options, limits, () => checking);
}

/** The same options, with what is left of their time. */
export function remaining<O extends WaitOptions>(
  options: O | undefined,
  startMs: number,
  clock: Clock,
): O | undefined {
  if (options?.timeoutMs === undefined) return options;
  const timeoutMs = Math.max(1, Math.ceil(options.timeoutMs - (clock.now() - startMs)));
  return Object.assign({}, options, { timeoutMs });
}
