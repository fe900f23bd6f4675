// Checks the input of a call by its schema, in the caller and before anything is sent. A member
// never runs a schema in `apply`: another version of its library could decide otherwise.
//
// A schema may be asynchronous. Commands must be sent in the order in which they were called, so
// while one is being checked, later ones wait behind it, with or without a schema of their own.
import type { Clock, ReadOptions, WaitOptions } from '../../../contracts/index.ts';
import {
  andThen,
  checkBySchema,
  isThenable,
  SendOrder,
  type StandardSchema,
  withWaitOptions,
} from '../../../host/index.ts';
import { ANYTHING, WAIT, wrongArgument } from '../../../lib/check-arguments.ts';
import { invalidArgument } from '../../../lib/error-helpers.ts';
import type { NamedFunction } from '../definition/check-definition.ts';
import { callOf, type MachineCall, subjectOf } from './envelopes.ts';

export type CallMethod = (input?: unknown, options?: ReadOptions) => Promise<unknown>;
type SendCall = (call: MachineCall, options?: WaitOptions) => Promise<unknown>;

/** As long as a request of a node may take by default. */
const CHECK_MS = 10_000;
const READ = { ...WAIT, consistency: ANYTHING };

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
    const toCall = (input: unknown) => callOf(name, since, input, this.#machine);
    return marked(schema, (input, options) => {
      try {
        if (isSecondInput(options)) throw secondInput(subject, options);
        // The call has a copy of the input, so the caller may change its own while this waits.
        const call =
          schema === undefined
            ? toCall(input)
            : andThen(checkBySchema(schema, input, subject, 'input'), toCall);
        if (!isThenable(call) && !this.#order.isBusy) return send(call, options);
        const startMs = this.#clock.now();
        return this.#order.send(
          (earlier) =>
            inTime(subject, Promise.all([call, earlier]), options, this.#clock, this.#closing),
          ([checked]) => send(checked, remaining(options, startMs, this.#clock)),
        );
      } catch (error) {
        return Promise.reject(error);
      }
    });
  }

  query(name: string, schema: StandardSchema | undefined, send: CallMethod): CallMethod {
    const subject = subjectOf(this.#machine, name);
    const checkAndSend: CallMethod =
      schema === undefined
        ? send
        : async (input, options) => {
            const checked = checkBySchema(schema, input, subject, 'input');
            if (!isThenable(checked)) return send(checked, options);
            const startMs = this.#clock.now();
            return send(
              await inTime(subject, checked, options, this.#clock, this.#closing),
              remaining(options, startMs, this.#clock),
            );
          };
    return marked(schema, (input, options) =>
      isSecondInput(options)
        ? Promise.reject(secondInput(subject, options))
        : checkAndSend(input, options),
    );
  }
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
