// Questions as people and other languages ask them: by GET with parameters, or as JSON.
import { CoxswainError } from '../errors.ts';
import { frameError } from '../lib/bytes.ts';
import { HttpError } from './http-error.ts';
import type { Route } from './messages.ts';

interface Parameter {
  readonly least: number;
  readonly most: number;
  readonly default?: number;
  readonly isOptional?: boolean;
}

const PULL: Readonly<Record<string, Parameter>> = {
  after: { least: 0, most: Number.MAX_SAFE_INTEGER },
  limit: { least: 1, most: 10_000, default: 1000 },
  /** In seconds. */
  wait: { least: 0, most: 25, default: 0 },
  mark: { least: 0, most: Number.MAX_SAFE_INTEGER, isOptional: true },
};

const OPENING_BRACE = 0x7b;
const MEDIA_TYPES = ['application/octet-stream', 'application/json'];
/** What may stand before the value: white space, and the byte order mark that some editors add. */
const BEFORE_JSON = /^[\s\uFEFF]*/;

/** For `keys`, which lists the present keys of a namespace instead of changes. */
const LIST = { limit: PULL['limit'] as Parameter };
const TEXTS: readonly string[] = ['keys', 'behind'];

/** Throws an error of status 400 that names the wrong parameter, or one of status 405. */
export function questionOfGet(route: Route, query: string): Uint8Array {
  if (route === '/push') throw wrongMethod('POST');
  const given = new URLSearchParams(query);
  if (route === '/pull' && given.has('keys')) return questionOfList(given);
  const known = route === '' ? {} : PULL;
  const fields = numbersOf(given, known, route === '' ? [] : ['keys']);
  return toBytes({ type: route === '' ? 'meet' : 'pull', ...fields });
}

function questionOfList(given: URLSearchParams): Uint8Array {
  const [namespaces, [behind = '', ...more]] = [given.getAll('keys'), given.getAll('behind')];
  const [namespace = ''] = namespaces;
  if (namespaces.length > 1 || more.length > 0) throw refused('keys and behind may be given once');
  return toBytes({ type: 'list', namespace, behind, ...numbersOf(given, LIST, TEXTS) });
}

/** Refuses parameters that are neither `known` nor among `others`. */
function numbersOf(
  given: URLSearchParams,
  known: Readonly<Record<string, Parameter>>,
  others: readonly string[],
): Readonly<Record<string, number>> {
  const names = [...Object.keys(known), ...others];
  const unknown = [...given.keys()].find((name) => !names.includes(name));
  if (unknown !== undefined) {
    const accepted = names.join(', ') || 'no parameters here';
    throw refused(`there is no parameter ${JSON.stringify(unknown)}; accepted: ${accepted}`);
  }
  const fields = Object.entries(known)
    .filter(([name, { isOptional }]) => given.has(name) || isOptional !== true)
    .map(([name, parameter]) => [name, numberOf(name, given.getAll(name), parameter)]);
  return Object.fromEntries(fields);
}

function toBytes(question: object): Uint8Array {
  return Buffer.from(JSON.stringify(question));
}

function numberOf(name: string, given: readonly string[], parameter: Parameter): number {
  const [text] = given;
  if (text === undefined && parameter.default !== undefined) return parameter.default;
  const { least, most } = parameter;
  const value = Number(text);
  const isWhole = text !== undefined && /^\d{1,16}$/.test(text) && given.length === 1;
  if (isWhole && value >= least && value <= most) return value;
  const range = most === Number.MAX_SAFE_INTEGER ? `from ${least}` : `from ${least} to ${most}`;
  const shown = text === undefined ? 'missing' : given.map((each) => JSON.stringify(each)).join();
  throw refused(`${name} is ${shown}; accepted: a whole number ${range}`);
}

/** Throws an error of status 400 or 415. Other bodies are for the receiver of the question. */
export function questionOfPost(contentType: string | undefined, body: Uint8Array): Uint8Array {
  const [type = ''] = (contentType ?? 'application/octet-stream').split(';', 1);
  const mediaType = type.trim().toLowerCase();
  if (!MEDIA_TYPES.includes(mediaType)) {
    const text = `the content-type is ${JSON.stringify(mediaType)}`;
    throw new HttpError(415, 'ERR_FRAME', `${text}; accepted: ${MEDIA_TYPES.join(', ')}`);
  }
  if (body.length === 0) throw frameError('the question is empty');
  if (isJson(body) || mediaType !== 'application/json') return body;
  const text = Buffer.from(body).toString().replace(BEFORE_JSON, '');
  if (text.startsWith('{')) return Buffer.from(text);
  throw frameError('the question is not a JSON object');
}

function isJson(message: Uint8Array): boolean {
  return message[0] === OPENING_BRACE;
}

export function mediaTypeOf(message: Uint8Array): string {
  return isJson(message) ? 'application/json' : 'application/octet-stream';
}

export function wrongMethod(allowed: string): HttpError {
  const text = `this path accepts ${allowed}`;
  return new HttpError(405, 'ERR_INVALID_OPTION', text, { headers: { allow: allowed } });
}

function refused(text: string): CoxswainError {
  return new CoxswainError('ERR_INVALID_OPTION', text);
}
