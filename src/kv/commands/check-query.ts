// Validates queries. If a misspelt field were ignored, the caller would get the result of a
// different query.

import { invalidArgument } from '../../lib/error-helpers.ts';
import type { KvQuery } from './commands.ts';
import { unknownFieldInQuery } from './fields.ts';

const TYPES: readonly unknown[] = [
  'get',
  'list',
  'history',
  'lock',
  'lease',
  'room',
  'namespaces',
  'settings',
  'changes',
  'retention',
  'revision',
];
const TEXTS = ['namespace', 'key', 'prefix'] as const;
const NUMBERS = ['revision', 'version', 'before', 'after', 'limit'] as const;

export type HousekeepingQuery = KvQuery & {
  readonly type: 'namespaces' | 'settings' | 'changes' | 'retention' | 'revision';
};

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
    return sizes.every(isWhole)
      ? undefined
      : 'addedKeys, addedBytes and writtenBytes are numbers from 0';
  }
  const isRead = query.type === 'get' || query.type === 'list' || query.type === 'history';
  return isRead ? findFaultInRead(query) : findFaultInHousekeeping(query);
}

function findFaultInHousekeeping(query: HousekeepingQuery): string | undefined {
  if (query.type === 'settings') return undefined;
  if (query.type === 'retention') {
    const sizes = [query.revision ?? 0, query.writes, query.supersededBytes];
    return sizes.every(isWhole)
      ? undefined
      : 'revision, writes and supersededBytes are numbers from 0';
  }
  if (query.type === 'revision') {
    return Number.isFinite(query.beforeMs) ? undefined : 'beforeMs is a time in ms since 1970';
  }
  if (!isText(query.after ?? '')) return 'after must be the name after which to continue';
  if (query.type === 'changes') {
    if (!isText(query.namespace) || !isText(query.prefix))
      return 'namespace and prefix are strings';
    return isWhole(query.since ?? 0) ? undefined : 'since is a number from 0';
  }
  const { limit, only = [] } = query;
  if (!Array.isArray(only) || !only.every(isText)) return 'only is a list of names';
  return isWhole(limit) ? undefined : 'limit is a number from 0';
}

function isWhole(value: number): boolean {
  return Number.isSafeInteger(value) && value >= 0;
}

function isText(value: unknown): boolean {
  return typeof value === 'string';
}

function findFaultInRead(
  query: KvQuery & { type: 'get' | 'list' | 'history' },
): string | undefined {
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
