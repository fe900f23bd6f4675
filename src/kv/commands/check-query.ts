// Validates queries. If a misspelt field were ignored, the caller would get the result of a
// different query.

import { invalidArgument } from '../../lib/error-helpers.ts';
import type { KvQuery } from './commands.ts';
import { unknownFieldInQuery } from './fields.ts';

const TYPES: readonly unknown[] = ['get', 'list', 'history', 'lock', 'lease', 'room'];
const TEXTS = ['namespace', 'key', 'prefix'] as const;
const NUMBERS = ['revision', 'version', 'before', 'after', 'limit'] as const;

/** Throws ERR_INVALID_OPTION, which names the field. */
export function checkQuery(query: KvQuery): void {
  const fault = findFault(query);
  if (fault === undefined) return;
  throw invalidArgument(`refused: ${fault}`);
}

function findFault(query: KvQuery): string | undefined {
  if (typeof query !== 'object' || query === null) return 'a query is an object';
  if (!TYPES.includes(query.type)) return `a query has the type ${TYPES.join(', ')}`;
  const strange = unknownFieldInQuery(query);
  if (strange !== undefined) return strange;
  if (query.type === 'lock') {
    return typeof query.lock === 'string' ? undefined : 'lock must be a string';
  }
  if (query.type === 'lease') {
    return typeof query.lease === 'number' ? undefined : 'lease is the number that was granted';
  }
  if (query.type === 'room') {
    const sizes = [query.addedKeys, query.addedBytes, query.writtenBytes];
    const areValid = sizes.every((size) => Number.isSafeInteger(size) && size >= 0);
    return areValid ? undefined : 'addedKeys, addedBytes and writtenBytes are numbers from 0';
  }
  return findFaultInRead(query);
}

function findFaultInRead(query: Extract<KvQuery, { namespace: string }>): string | undefined {
  const fields: Readonly<Record<string, unknown>> = { ...query };
  const isList = query.type === 'list';
  for (const name of TEXTS) {
    const isNeeded = name === 'namespace' || (name === 'prefix') === isList;
    if (isNeeded && typeof fields[name] !== 'string') return `${name} must be a string`;
  }
  if (isList && query.after !== undefined && typeof query.after !== 'string') {
    return 'after must be the key after which to continue';
  }
  for (const name of NUMBERS) {
    const value = fields[name];
    if (name === 'after' && isList) continue;
    const isMissing = value === undefined && (name !== 'limit' || query.type === 'get');
    if (!isMissing && !(typeof value === 'number' && value >= 0)) {
      return `${name} is a number from 0`;
    }
  }
  return undefined;
}
