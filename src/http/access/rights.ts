// Checks rights on a command or a query, whichever path it came by. Everything that it names
// counts: a condition tells what is in a key, and revoking a lease deletes keys and frees a lock.
// Whatever is not listed here is refused, so a new command is closed to clients until it is added.
import { CoxswainError } from '../../errors.ts';
import type { Condition, KvCommand, KvMachine, KvQuery, Write } from '../../kv/index.ts';
import {
  INTERNAL_NAMESPACES,
  namespaceOfService,
  PURGED_NAMESPACES,
  REGISTRY_NAMESPACE,
} from '../../kv/internal.ts';
import { isObject } from '../../lib/check-arguments.ts';
import { type Grant, isGranted } from '../../lib/grants.ts';
import type { Principal, Right } from './tokens.ts';

export type KeyRight = Grant['may'];

const RANKS: Readonly<Record<Right, number>> = { read: 0, write: 1, admin: 2 };
/** The locks in this namespace record the owners of leases. */
export const LEASE_OWNERS = '.leases';
const JOBS = '.jobs';
/** The locks, records and checkpoints of a job belong to the namespace that begins its name. */
const JOB_NAME = /^(?:\.jobs|\.every|\.cluster\/(?:jobs|runs|schedules))\/(?<namespace>[^/]*)/;
/** The lock and the record of a recurring job's run have the planned time after the job's name. */
const RUN_NAME = /^\.jobs\/(?<namespace>[^/]*) \d{4}-\d\d-\d\dT\d\d:\d\d:\d\d\.\d{3}Z$/;
const NO_LEASES: readonly number[] = [];

/** Decides every access to a namespace, and so to its keys, locks, jobs and machine. */
export function isAllowed(principal: Principal, right: KeyRight, namespace: string): boolean {
  const { grants, may, namespaces } = principal;
  if (grants === undefined)
    return RANKS[may] >= RANKS[right] && namespaces?.has(namespace) !== false;
  // The name may come from a call that has not been validated yet.
  return typeof namespace === 'string' && isGranted(grants, right, namespace);
}

/** Passes if the token has the right anywhere, so it is not enough for what has a namespace. */
export function requireRight(principal: Principal, right: Right): void {
  if (RANKS[principal.may] >= RANKS[right]) return;
  throw denied(`the token '${principal.name}' may ${principal.may}, but this needs ${right}`);
}

/** Leave `key` out for a prefix, or for the whole namespace. */
export function requireKey(
  principal: Principal,
  right: KeyRight,
  namespace: unknown,
  key: unknown = '',
): void {
  if (typeof namespace !== 'string' || namespace === '' || namespace.includes('/')) {
    throw invalid("a namespace is a string that is not empty, without '/'");
  }
  if (typeof key !== 'string') throw invalid('a key is a string');
  const isOfJob = namespace === JOBS || namespace === '.cluster';
  const owner = isOfJob ? namespaceOfJob(`${namespace}/${key}`) : undefined;
  if (owner === undefined && INTERNAL_NAMESPACES.includes(namespace) && !principal.sharesFolder) {
    throw denied(`the namespace '${namespace}' is internal`);
  }
  requireNamespace(principal, right, owner ?? decidingNamespace(principal, right, namespace, key));
}

/** Like `requireKey`, for all keys that begin with `prefix`. */
export function requirePrefix(
  principal: Principal,
  right: KeyRight,
  namespace: unknown,
  prefix: unknown,
): void {
  const isOfService = namespace === REGISTRY_NAMESPACE && typeof prefix === 'string';
  requireKey(principal, right, namespace, isOfService ? prefix : '');
}

/** A permission in `services` covers all services. Without it, the service's namespace decides. */
export function decidingNamespace(
  principal: Principal,
  right: KeyRight,
  namespace: string,
  key: string,
): string {
  if (namespace !== REGISTRY_NAMESPACE || isAllowed(principal, right, namespace)) return namespace;
  return namespaceOfService(key) ?? namespace;
}

export function requireNamespace(principal: Principal, right: KeyRight, namespace: string): void {
  if (isAllowed(principal, right, namespace)) return;
  requireRight(principal, right);
  const what = isAllowed(principal, 'read', namespace) ? 'may only read' : 'has no permissions in';
  throw denied(`the token '${principal.name}' ${what} the namespace '${namespace}'`);
}

function requireLock(principal: Principal, right: KeyRight, lock: unknown): void {
  if (typeof lock !== 'string') throw invalid('the name of a lock is a string');
  if (firstSegment(lock) === LEASE_OWNERS)
    throw denied(`the locks in '${LEASE_OWNERS}' are internal`);
  requireNamespace(principal, right, namespaceOfLock(lock));
}

export function namespaceOfLock(lock: string): string {
  return namespaceOfJob(lock) ?? firstSegment(lock);
}

function namespaceOfJob(name: string): string | undefined {
  return (RUN_NAME.exec(name) ?? JOB_NAME.exec(name))?.groups?.['namespace'];
}

/** Returns the leases in the command. The caller must pass each to `requireLease`. */
export function checkCommandRights(principal: Principal, command: KvCommand): readonly number[] {
  if (principal.sharesFolder) return NO_LEASES;
  // Only `openCluster` knows these two commands, so their types are not among those of the keys.
  if ((command?.type as string) === 'purge') {
    requireRight(principal, 'admin');
    return NO_LEASES;
  }
  requireRight(principal, 'write');
  if ((command?.type as string) === 'keep-lease') {
    requireNamespace(principal, 'write', Reflect.get(command, 'machine'));
    return NO_LEASES;
  }
  switch (command?.type) {
    case 'write':
      return checkTransaction(principal, command);
    case 'batch':
      checkWrite(principal, { namespace: command.namespace, key: '' });
      return NO_LEASES;
    case 'grant':
      return NO_LEASES;
    case 'renew':
    case 'revoke': {
      const { lease, leases = [] }: { lease?: number; leases?: readonly number[] } = command;
      if (!Array.isArray(leases)) throw invalid('leases is a list');
      return lease === undefined ? leases : [lease, ...leases];
    }
    case 'acquire':
      requireLock(principal, 'write', command.lock);
      return NO_LEASES;
    case 'pin':
    case 'unpin':
      requireKey(principal, 'write', command.namespace, command.key);
      return NO_LEASES;
    case 'prune':
      requireRight(principal, 'admin');
      // A purge needs this. It shows no record, and leaves the current version of each.
      if (!PURGED_NAMESPACES.includes(command.namespace))
        requireKey(principal, 'write', command.namespace);
      return NO_LEASES;
    case 'evict':
    case 'compact':
    case 'erase':
      requireRight(principal, 'admin');
      return NO_LEASES;
    case 'configure':
      requireRight(principal, 'admin');
      if ('adopts' in command) throw denied('only members adopt settings');
      if ('lineage' in command) throw denied('only members change the history of a site');
      if (command.settings?.site === undefined) return NO_LEASES;
      throw denied('the setting site cannot be changed this way: it is an option of the members');
    default:
      throw denied(
        'clients may write, grant, renew, revoke, acquire, evict, pin, ' +
          'unpin, prune, erase, compact and configure, and nothing else',
      );
  }
}

/** Returns the leases in the query, like `checkCommandRights`. */
export function checkQueryRights(principal: Principal, query: KvQuery): readonly number[] {
  if (principal.sharesFolder) return NO_LEASES;
  switch (query?.type) {
    case 'get':
    case 'history':
      requireKey(principal, 'read', query.namespace, query.key);
      return NO_LEASES;
    case 'list':
      if (!isListOfJobs(query) || principal.namespaces !== undefined) {
        requirePrefix(principal, 'read', query.namespace, query.prefix);
      }
      return NO_LEASES;
    case 'changes':
      requireKey(principal, 'read', query.namespace);
      return NO_LEASES;
    case 'lock':
      requireLock(principal, 'read', query.lock);
      return NO_LEASES;
    case 'lease':
      return [query.lease];
    case 'room':
      requireRight(principal, 'write');
      return NO_LEASES;
    case 'settings':
      requireRight(principal, 'admin');
      return NO_LEASES;
    case 'namespaces':
    case 'retention':
    case 'revision':
      return NO_LEASES;
    default:
      throw invalid(
        'a query has the type get, list, history, lock, lease, room, namespaces, settings, ' +
          'changes, retention or revision',
      );
  }
}

/** Limits a list of namespaces to those that the token may see. */
export function visibleQuery(principal: Principal, query: KvQuery, keys: KvMachine): KvQuery {
  if (query.type !== 'namespaces' || principal.namespaces === undefined) return query;
  const candidates = principal.grants ? keys.overview.namespaces : principal.namespaces;
  const { only = [...candidates.keys()] } = query;
  const isVisible = (name: string) => isAllowed(principal, 'read', name);
  return { ...query, only: Array.isArray(only) ? only.filter(isVisible) : [] };
}

/** Makes the token's name the author. It changes the command, which the handler owns. */
export function setAuthor({ name }: Principal, command: KvCommand): void {
  if (name === undefined || (command.type !== 'write' && command.type !== 'batch')) return;
  Object.assign(command, { by: name });
  if (command.type === 'batch') return;
  for (const write of command.writes) if ('by' in write) Object.assign(write, { by: name });
}

function checkTransaction(
  principal: Principal,
  command: KvCommand & { readonly type: 'write' },
): readonly number[] {
  const { conditions = [], writes } = command;
  if (!isListOfObjects(writes) || !isListOfObjects(conditions)) {
    throw invalid('writes and conditions are lists of objects');
  }
  if ('taken' in command || 'lineage' in command) throw denied('only sites may send versions');
  for (const write of writes) checkWrite(principal, write);
  for (const condition of conditions) checkCondition(principal, condition);
  return principal.namespaces === undefined
    ? NO_LEASES
    : writes.flatMap(({ lease }) => lease ?? []);
}

function checkWrite(principal: Principal, write: Write): void {
  const { content, key, namespace, received, rollbackTo } = write;
  requireKey(principal, 'write', namespace, key);
  if (received !== undefined) throw denied('only sites may send versions');
  if (!namespace.endsWith('.conflicts')) return;
  // A record has the values of both sides, so erasing a key includes its records.
  if (write.delete === true && (content ?? rollbackTo) === undefined)
    requireRight(principal, 'admin');
  else throw denied('only members write records of conflicts');
}

function checkCondition(principal: Principal, condition: Condition): void {
  if ('lock' in condition) requireLock(principal, 'read', condition.lock);
  if (!('namespace' in condition)) return;
  requireKey(principal, 'read', condition.namespace, 'key' in condition ? condition.key : '');
}

function isListOfJobs({ namespace, prefix }: KvQuery & { readonly type: 'list' }): boolean {
  return namespace === '.cluster' && (prefix === 'schedules/' || prefix === 'runs/');
}

function firstSegment(name: string): string {
  const at = name.indexOf('/');
  return at < 0 ? name : name.slice(0, at);
}

function isListOfObjects(value: unknown): boolean {
  return Array.isArray(value) && value.every(isObject);
}

export function denied(message: string): CoxswainError {
  return new CoxswainError('ERR_ACCESS_DENIED', message, { outcome: 'not-applied' });
}

function invalid(message: string): CoxswainError {
  return new CoxswainError('ERR_INVALID_OPTION', `refused: ${message}`, { outcome: 'not-applied' });
}
