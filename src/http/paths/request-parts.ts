// Reads names from the path, and parameters from the query.
//
// A key comes from the raw path, and is decoded once. `new URL()` would resolve `%2e%2e`, and so
// turn a path in one namespace into a path in another.
import type { IncomingHttpHeaders } from 'node:http';
import type { ReadOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { KeyName } from '../../kv/index.ts';
import { parseDuration } from '../../lib/parse-duration.ts';
import { badRequest, HttpError } from '../common/index.ts';
import type { ApiExchange } from '../exchange.ts';

/** A proxy that compresses a response makes its tag weak, and shells remove quotes. */
const ENTITY_TAG = /^(?:W\/)?"?(?<revision>[1-9]\d{0,14})"?$/;
const CONSISTENCIES = ['linearizable', 'lease', 'local'] as const;

export const NAMESPACE_ONLY = 'the path must end with the namespace; for a prefix, add ?prefix=';

/** Returns the revision in an entity tag. */
export function revisionIn(tag: string): number | undefined {
  const digits = ENTITY_TAG.exec(tag)?.groups?.['revision'];
  return digits === undefined ? undefined : Number(digits);
}

/** The precondition of a write to a prefix. It may be 0, the revision of a new cluster. */
export function ifRevisionOf(headers: IncomingHttpHeaders): number | undefined {
  const { 'if-match': wanted, 'if-none-match': unwanted } = headers;
  const revision = wanted === '"0"' ? 0 : revisionIn(wanted ?? '');
  if (unwanted === undefined && (wanted === undefined || revision !== undefined)) return revision;
  throw badRequest('a prefix accepts only if-match, with one revision');
}

export function requireBarePath({ query, segments }: ApiExchange): void {
  if (segments.join('') === '' && query === '') return;
  throw badRequest('this path takes no further segments and no parameters');
}

/** Joins segments into one name. */
export function nameIn(segments: readonly string[]): string {
  return segments.map(decodeSegment).join('/');
}

/** The key is empty if the path ends after the namespace. */
export function keyOrNamespaceOf({ segments }: ApiExchange): KeyName {
  const namespace = nameIn(segments.slice(0, 1));
  if (namespace === '') throw badRequest('the path has no namespace');
  return { namespace, key: nameIn(segments.slice(1)) };
}

export function keyOf(exchange: ApiExchange): KeyName {
  const name = keyOrNamespaceOf(exchange);
  if (name.key === '') throw badRequest('the path must end with NAMESPACE/KEY');
  return name;
}

/** The parameters of a request. An unknown one is refused, because it may be a misspelt one. */
export class QueryParameters {
  readonly #values = new Map<string, string>();

  constructor({ query }: ApiExchange, known: readonly string[]) {
    for (const pair of query.split('&').filter((each) => each !== '')) {
      const [name = '', ...value] = pair.split('=');
      if (!known.includes(name) || this.#values.has(name)) {
        // The message quotes nothing, since the parameter may be a token.
        const accepted = known.length === 0 ? 'none' : `${known.join(', ')}, each once`;
        throw badRequest(`the query has a parameter that is not accepted; accepted: ${accepted}`);
      }
      this.#values.set(name, decode(value.join('=').replaceAll('+', ' ')));
    }
  }

  text(name: string): string | undefined {
    return this.#values.get(name);
  }

  /** A switch is on without a value. A misspelt value must not turn a dry run into a real one. */
  isOn(name: string): boolean {
    const text = this.#values.get(name) ?? 'false';
    if (/^(|true|1|false|0)$/.test(text)) return text !== 'false' && text !== '0';
    throw badRequest(`the parameter ${name} must be true, false, or without a value`);
  }

  /** Reads the parameter `consistency`. */
  readOptions(): ReadOptions {
    const text = this.#values.get('consistency');
    if (text === undefined) return {};
    const consistency = CONSISTENCIES.find((each) => each === text);
    if (consistency !== undefined) return { consistency };
    throw badRequest(`the parameter consistency must be one of ${CONSISTENCIES.join(', ')}`);
  }

  /** In ms. */
  duration(name: string): number | undefined {
    const text = this.#values.get(name);
    return text === undefined ? undefined : parseDuration(`the parameter ${name}`, text);
  }

  number(name: string): number | undefined {
    const text = this.#values.get(name);
    if (text === undefined) return undefined;
    if (/^\d+$/.test(text) && Number.isSafeInteger(Number(text))) return Number(text);
    throw badRequest(`the parameter ${name} must be a whole number from 0`);
  }
}

/** Returns the fields that are not undefined. */
export function present<T extends object>(
  fields: T,
): { [K in keyof T]?: Exclude<T[K], undefined> } {
  const entries = Object.entries(fields).filter(([, value]) => value !== undefined);
  return Object.fromEntries(entries) as { [K in keyof T]?: Exclude<T[K], undefined> };
}

function decodeSegment(segment: string): string {
  const text = decode(segment);
  if (text !== '.' && text !== '..') return text;
  throw badRequest("the path has a segment '.' or '..'; write the slashes beside it as %2F");
}

function decode(text: string): string {
  try {
    // Node.js has read the bytes of the URL as Latin-1, and curl sends them as they were typed.
    const escaped = text.replace(/[\x80-\xff]/g, (byte) => `%${byte.charCodeAt(0).toString(16)}`);
    return decodeURIComponent(escaped);
  } catch {
    throw badRequest('the URL is not percent-encoded UTF-8; write a percent sign as %25');
  }
}

/** Answers with 412 if the work is refused because of `if-match`. */
export async function withPrecondition<T>(work: Promise<T>): Promise<T> {
  try {
    return await work;
  } catch (error) {
    const isRefused = error instanceof CoxswainError && error.outcome === 'not-applied';
    if (!isRefused || error.code !== 'ERR_CONDITION') throw error;
    throw new HttpError(412, error.code, error.message);
  }
}
