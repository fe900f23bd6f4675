// The paths for the named machines of `openCluster`. A call is made through the member's own
// methods, which check its input, wait for its version, and apply it exactly once.
import type { Proposed } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { nextTurn, systemClock } from '../../host/index.ts';
import { clip } from '../../lib/clip.ts';
import { hasMoreValues } from '../../lib/count-values.ts';
import { findInexactNumber } from '../../lib/json-numbers.ts';
import { explainJson } from '../../lib/json-syntax.ts';
import {
  type CommandOptions,
  NotWhole,
  readTypedInput,
  replyToError,
  TypedJsonWriter,
  titleOfPath,
} from '../../machines/index.ts';
import { isAllowed, requireNamespace } from '../access/rights.ts';
import type { OutgoingResponse } from '../common/index.ts';
import { badRequest, HttpError } from '../common/index.ts';
import { type ApiExchange, bodyText, readBody } from '../exchange.ts';
import { requireSmall } from '../input-limits.ts';
import { jsonResponse } from '../responses.ts';
import { requireSchema, type ServedMachine } from '../served-machines.ts';
import { answerInRoom } from '../waiting-room.ts';
import { isJsonType } from './contents.ts';
import { exactJson, NotJson } from './exact-json.ts';
import { sizeOfJson } from './json-size.ts';
import { nameIn, QueryParameters } from './request-parts.ts';

const MAX_INPUT_BYTES = 4 * 1024 * 1024;
/** Typed JSON is read and written several times as slowly. */
const MAX_TYPED_INPUT_BYTES = 256 * 1024;
const MAX_TYPED_LENGTH = 1024 * 1024;
/** The memory of a parsed object or array, which a call keeps while it waits. */
const OBJECT_BYTES = 48;
/** A schema may report an issue for each value, and some hundred bytes for each issue. */
const MAX_CHECKED_VALUES = 2 ** 18;
/** A longer input is parsed in one turn of the event loop, and used in another. */
const QUICK_BYTES = 64 * 1024;
/** Neither is a 5xx, because proxies and HTTP libraries would send the command again. */
const THREW_STATUS = 422;
const NOT_JSON_STATUS = 406;
const MAX_SHOWN = 200;
/** Precedes the path in the error for a result that the machine could not encode. */
const REASON_START = /^.*?: (?=result\b)/;

interface NamedCall {
  readonly machine: ServedMachine;
  readonly call: string;
  /** `MACHINE.CALL`, for messages. */
  readonly subject: string;
  readonly isCommand: boolean;
}

export async function getMachines(exchange: ApiExchange): Promise<OutgoingResponse> {
  const [name = '', ...rest] = exchange.segments;
  if (rest.join('') !== '') {
    throw new HttpError(405, 'ERR_INVALID_OPTION', 'a call needs POST', { allow: 'POST' });
  }
  new QueryParameters(exchange, []);
  if (name !== '') return jsonResponse(JSON.stringify(describe(machineOf(exchange))));
  return jsonResponse(JSON.stringify({ machines: visibleMachines(exchange).map(describe) }));
}

export async function callMachine(exchange: ApiExchange): Promise<OutgoingResponse> {
  const named = callOf(exchange);
  const { call, isCommand, machine } = named;
  const query = new QueryParameters(exchange, isCommand ? ['typed'] : ['consistency', 'typed']);
  const options = { ...query.readOptions(), ...idempotencyOf(exchange, named) };
  const isTyped = query.isOn('typed');
  const input = await readInput(exchange, isTyped);
  if (machine.hasSchema?.(call) === true) requireCheckable(input);
  const write = isTyped ? typedJson : exactJson;
  const ask = (given: typeof options) => machine.call(call, input, given, exchange.principal.name);
  const respond = (value: unknown) => resultResponse(named, value, write);
  try {
    if (!isCommand)
      return await answerInRoom(exchange, (signal) => ask({ ...options, signal }), respond);
    const value = await ask(options);
    return await exchange.parts.gateway.intake.take(() => respond(value));
  } catch (error) {
    if (!(error instanceof CoxswainError)) return thrownResponse(named, error, write);
    if (error.code !== 'ERR_COMMAND_ENCODING' || error.outcome !== 'unknown') throw error;
    return notJsonResponse(named, error.message.replace(REASON_START, ''));
  }
}

function resultResponse(
  named: NamedCall,
  value: unknown,
  write: typeof typedJson,
): OutgoingResponse {
  const isProposed = named.isCommand && named.machine.handWritten !== undefined;
  const { result, ...position } = isProposed ? (value as Proposed<unknown>) : { result: value };
  try {
    const fields = Object.entries(position).map(([name, number]) => `"${name}":${number}`);
    if (result !== undefined) fields.unshift(`"result":${write(result, 'result')}`);
    return jsonResponse(`{${fields.join(',')}}`);
  } catch (error) {
    if (!(error instanceof NotJson)) throw error;
    return notJsonResponse(named, error.message);
  }
}

/** A query needs no key. The key may be in quotes, as in a structured field (RFC 9651). */
function idempotencyOf({ request }: ApiExchange, named: NamedCall): CommandOptions {
  const header = request.headers['idempotency-key'];
  if (header === undefined || !named.isCommand) return {};
  if (named.machine.handWritten !== undefined) {
    throw badRequest(
      `${named.subject}: a machine that is written by hand takes no Idempotency-Key`,
    );
  }
  const text = String(header);
  const [, quoted] = /^"((?:[ !#-[\]-~]|\\["\\])*)"$/.exec(text) ?? [];
  if (quoted !== undefined) return { idempotencyKey: quoted.replace(/\\(.)/g, '$1') };
  // Node.js joins repeated headers with a comma and a space, and decodes other bytes as Latin-1.
  if (/^[!#-~]+$/.test(text)) return { idempotencyKey: text };
  throw badRequest('Idempotency-Key is one key of visible ASCII characters, or one in quotes');
}

function typedJson(value: unknown, root: string): string {
  const json = new TypedJsonWriter({ maxLength: MAX_TYPED_LENGTH }).write(value, root);
  if (json instanceof NotWhole) throw new NotJson(`${titleOfPath(json.path)} ${json.why}`);
  return json;
}

function describe([name, { commands, handWritten, queries }]: readonly [string, ServedMachine]) {
  const kind = handWritten === undefined ? 'defined' : 'hand-written';
  const isOpen = handWritten?.hasSchema !== false;
  return { name, kind, commands: isOpen ? commands : [], queries: isOpen ? queries : [] };
}

function visibleMachines({ parts, principal }: ApiExchange): (readonly [string, ServedMachine])[] {
  return [...parts.gateway.machines].filter(([name]) => isAllowed(principal, 'read', name));
}

export function machineOf(exchange: ApiExchange): readonly [string, ServedMachine] {
  const name = nameIn(exchange.segments.slice(0, 1));
  const machine = exchange.parts.gateway.machines.get(name);
  if (machine === undefined) {
    const absence = exchange.parts.release?.absenceOf(name);
    if (absence !== undefined && isAllowed(exchange.principal, 'read', name)) throw absence;
    const names = visibleMachines(exchange).map(([each]) => each);
    throw notFound(`this member has no machine ${quoted(name)}`, 'its machines', names);
  }
  requireNamespace(exchange.principal, 'read', name);
  return [name, machine];
}

/** Refuses a request before its body is read. */
function callOf(exchange: ApiExchange): NamedCall {
  const [name, machine] = machineOf(exchange);
  requireSchema(name, machine);
  const call = nameIn(exchange.segments.slice(1));
  const calls = [...machine.commands, ...machine.queries];
  if (!calls.includes(call)) {
    throw notFound(`the machine '${name}' has no call ${quoted(call)}`, 'its calls', calls);
  }
  const isCommand = machine.commands.includes(call);
  if (isCommand) requireNamespace(exchange.principal, 'write', name);
  return { machine, call, subject: `${name}.${call}`, isCommand };
}

async function readInput(exchange: ApiExchange, isTyped: boolean): Promise<unknown> {
  const body = await readBody(exchange, isTyped ? MAX_TYPED_INPUT_BYTES : MAX_INPUT_BYTES);
  if (body.length === 0) return undefined;
  if (!isJsonType(exchange.request.headers['content-type'])) {
    const message = "the input of a call is JSON; send it with 'content-type: application/json'";
    throw new HttpError(415, 'ERR_INVALID_OPTION', message);
  }
  const { reservation } = exchange;
  if (body.length <= QUICK_BYTES) {
    const text = bodyText(body);
    reservation.add(OBJECT_BYTES * (text.match(/[[{]/g)?.length ?? 0));
    return parseInput(text, isTyped);
  }
  return reservation.inTurn(async () => {
    const text = bodyText(body);
    const size = sizeOfJson(Buffer.from(text));
    requireSmall({ ...size, values: 0 });
    reservation.add(OBJECT_BYTES * size.objects);
    const input = parseInput(text, isTyped);
    await nextTurn(systemClock);
    return input;
  });
}

function requireCheckable(input: unknown): void {
  if (!hasMoreValues(input, MAX_CHECKED_VALUES)) return;
  const what = `the input has more than ${MAX_CHECKED_VALUES} values, or contains itself`;
  const message = `${what}, which is too much for its schema; split the call`;
  throw new HttpError(413, 'ERR_COMMAND_TOO_LARGE', message);
}

function parseInput(text: string, isTyped: boolean): unknown {
  const value = requireJson(text);
  return isTyped ? readTypedInput(text, 'input') : value;
}

/** Refuses a body that is not JSON, or that has a number which JavaScript would round. */
export function requireJson(text: string): unknown {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch {
    // The search for the fault is slower than parsing, so a long body is not searched.
    const fault = text.length > QUICK_BYTES ? '' : `: ${explainJson(text)}`;
    throw badRequest(`the body is not JSON in UTF-8${fault}`);
  }
  requireExactNumbers(text);
  return value;
}

export function requireExactNumbers(json: string): void {
  const inexact = findInexactNumber(json);
  if (inexact === undefined) return;
  throw badRequest(`JavaScript cannot hold the number ${inexact} exactly; send it as a string`);
}

function thrownResponse(
  { isCommand, machine }: NamedCall,
  thrown: unknown,
  write: typeof typedJson,
): OutgoingResponse {
  // A command has run only if this is a `MachineError`, perhaps from another copy of this library.
  const isMachineError = ['name', 'code'].every((field) => Object.hasOwn(Object(thrown), field));
  if (isCommand && !isMachineError) throw thrown;
  const [, name, message, code] = replyToError(thrown, false) as readonly unknown[];
  const { constraint, data, uniqueIndex } = Object(thrown);
  const fields = { name, code, message, uniqueIndex, constraint };
  // The errors of a machine that is written by hand arrive as they were thrown.
  const sendsData = data !== undefined && isMachineError && machine.handWritten === undefined;
  try {
    return errorOf(THREW_STATUS, fields, isCommand, sendsData ? write(data, 'data') : undefined);
  } catch (error) {
    if (!(error instanceof NotJson)) throw error;
    const warning = `the error's data is left out, because it is not JSON: ${error.message}`;
    return errorOf(THREW_STATUS, { ...fields, warning }, isCommand);
  }
}

function notJsonResponse({ isCommand, subject }: NamedCall, why: string): OutgoingResponse {
  const what = isCommand ? 'the command was applied, but its result' : 'the answer';
  const message = `${subject}: ${what} is not JSON: ${why}`;
  return errorOf(NOT_JSON_STATUS, { code: 'ERR_COMMAND_ENCODING', message }, isCommand);
}

function errorOf(
  status: number,
  fields: object,
  isApplied: boolean,
  dataJson?: string,
): OutgoingResponse {
  const error = { ...fields, retryable: false, outcome: isApplied ? 'applied' : 'not-applied' };
  const data = dataJson === undefined ? '' : `,"data":${dataJson}`;
  return jsonResponse(`{"error":${JSON.stringify(error).slice(0, -1)}${data}}}`, status);
}

function notFound(what: string, which: string, names: readonly string[]): HttpError {
  const list = names.length === 0 ? 'none' : names.join(', ');
  return new HttpError(404, 'ERR_INVALID_OPTION', `${what}; ${which}: ${list}`);
}

function quoted(name: string): string {
  return `'${clip(name, MAX_SHOWN)}'`;
}
