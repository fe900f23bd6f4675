// Parses the requests that people and clients in other languages send: a GET with query parameters,
// or a POST with JSON.
import { badRequest, HttpError, wrongMethod } from '../http/common/index.ts';
import { frameError } from '../lib/bytes.ts';
import { decodeInput, hasLostBytes } from '../lib/decode-input.ts';
import type { SyncRoute } from './messages.ts';

interface Parameter {
  readonly min: number;
  readonly max: number;
  readonly default?: number;
  readonly isOptional?: boolean;
}

const PULL: Readonly<Record<string, Parameter>> = {
  after: { min: 0, max: Number.MAX_SAFE_INTEGER },
  limit: { min: 1, max: 10_000, default: 1000 },
  /** In seconds. */
  wait: { min: 0, max: 25, default: 0 },
  mark: { min: 0, max: Number.MAX_SAFE_INTEGER, isOptional: true },
};

const OPENING_BRACE = 0x7b;
const MEDIA_TYPES = ['application/octet-stream', 'application/json'];

/** The parameters for `keys`, which lists the current keys of a namespace instead of changes. */
const LIST = { limit: PULL['limit'] as Parameter };
const STRING_PARAMETERS: readonly string[] = ['keys', 'behind'];

/** Throws an error with status 400 that names the invalid parameter, or one with status 405. */
export function parseGet(route: SyncRoute, query: string): Uint8Array {
  if (route === '/push') throw wrongMethod('POST');
  const given = new URLSearchParams(query);
  if ([...given.values()].some(hasLostBytes) && !/%EF%BF%BD/i.test(query)) {
    throw badRequest('the URL is not percent-encoded UTF-8');
  }
  if (route === '/pull' && given.has('keys')) return parseList(given);
  const known = route === '' ? {} : PULL;
  const fields = numbersOf(given, known, route === '' ? [] : ['keys']);
  return toBytes({ type: route === '' ? 'meet' : 'pull', ...fields });
}

function parseList(given: URLSearchParams): Uint8Array {
  const namespaces = given.getAll('keys');
  const [behind = '', ...more] = given.getAll('behind');
  const [namespace = ''] = namespaces;
  if (namespaces.length > 1 || more.length > 0)
    throw badRequest('keys and behind may be given once');
  return toBytes({ type: 'list', namespace, behind, ...numbersOf(given, LIST, STRING_PARAMETERS) });
}

/** Rejects parameters that are in neither `known` nor `others`. */
function numbersOf(
  given: URLSearchParams,
  known: Readonly<Record<string, Parameter>>,
  others: readonly string[],
): Readonly<Record<string, number>> {
  const names = [...Object.keys(known), ...others];
  const unknown = [...given.keys()].find((name) => !names.includes(name));
  if (unknown !== undefined) {
    const accepted = names.join(', ') || 'no parameters here';
    throw badRequest(`there is no parameter ${JSON.stringify(unknown)}; accepted: ${accepted}`);
  }
  const fields = Object.entries(known)
    .filter(([name, { isOptional }]) => given.has(name) || isOptional !== true)
    .map(([name, parameter]) => [name, numberOf(name, given.getAll(name), parameter)]);
  return Object.fromEntries(fields);
}

function toBytes(request: object): Uint8Array {
  return Buffer.from(JSON.stringify(request));
}

function numberOf(name: string, given: readonly string[], parameter: Parameter): number {
  const [text] = given;
  if (text === undefined && parameter.default !== undefined) return parameter.default;
  const { min, max } = parameter;
  const value = Number(text);
  const isWhole = text !== undefined && /^\d{1,16}$/.test(text) && given.length === 1;
  if (isWhole && value >= min && value <= max) return value;
  const range = max === Number.MAX_SAFE_INTEGER ? `from ${min}` : `from ${min} to ${max}`;
  const shown = text === undefined ? 'missing' : given.map((each) => JSON.stringify(each)).join();
  throw badRequest(`${name} is ${shown}; accepted: a whole number ${range}`);
}

/** Throws an error with status 400 or 415. The site's handler validates the body further. */
export function parsePost(contentType: string | undefined, body: Uint8Array): Uint8Array {
  const [type = ''] = (contentType ?? 'application/octet-stream').split(';', 1);
  const mediaType = type.trim().toLowerCase();
  if (!MEDIA_TYPES.includes(mediaType)) {
    const text = `the content-type is ${JSON.stringify(mediaType)}`;
    throw new HttpError(415, 'ERR_FRAME', `${text}; accepted: ${MEDIA_TYPES.join(', ')}`);
  }
  if (body.length === 0) throw frameError('the request is empty');
  if (isJson(body) || mediaType !== 'application/json') return body;
  const text = decodeInput(body, (fault) => frameError(`the request ${fault}`)).trimStart();
  if (text.startsWith('{')) return Buffer.from(text);
  throw frameError('the request is not a JSON object');
}

function isJson(message: Uint8Array): boolean {
  return message[0] === OPENING_BRACE;
}

export function mediaTypeOf(message: Uint8Array): string {
  return isJson(message) ? 'application/json' : 'application/octet-stream';
}
