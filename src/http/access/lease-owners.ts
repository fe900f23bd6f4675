// Decides which leases a token that is limited to namespaces may use. The id of a lease is a
// number that anybody can guess, and a lease has no field for its owner.
//
// A lease belongs to the namespaces of its lock and its keys, but a new one has neither. So the
// `grant` of such a token is proposed as the `acquire` of a lock whose name has the owner in it.
// That record is replicated, ends with the lease, and needs nothing new from the state machine.
import type { KvAnswer, KvCommand, KvMachine, KvResult } from '../../kv/index.ts';
import { checkCommand } from '../../kv/internal.ts';
import type { SequenceName } from '../../raft/index.ts';
import {
  decidingNamespace,
  denied,
  isAllowed,
  type KeyRight,
  LEASE_OWNERS,
  namespaceOfLock,
} from './rights.ts';
import type { Principal } from './tokens.ts';

/** Each attempt of a call must result in the same command. Throws ERR_INVALID_OPTION. */
export function ownedGrant(
  { name }: Principal,
  grant: KvCommand & { readonly type: 'grant' },
  { sequence, session }: SequenceName,
): KvCommand {
  checkCommand(grant);
  const lock = `${LEASE_OWNERS}/${session}-${sequence}/${name}`;
  return { type: 'acquire', lock, claim: 'owner', ttlMs: grant.ttlMs };
}

/** Turns the result of `ownedGrant` into that of a `grant`. */
export function grantResult(result: KvResult): KvResult {
  if (!result.ok) return result;
  const { token: _token, ...rest } = result;
  return rest;
}

/** Hides the lock that records the owner from the answer to the query `lease`. */
export function withoutOwner(answer: KvAnswer): KvAnswer {
  const { lease } = answer;
  if (lease?.lock === undefined || ownerIn(lease.lock) === undefined) return answer;
  return { ...answer, lease: { ttlMs: lease.ttlMs } };
}

/** Throws ERR_ACCESS_DENIED. A lease that does not exist on this member passes. */
export function requireLease(
  principal: Principal,
  right: KeyRight,
  machine: KvMachine,
  lease: number,
): void {
  const { name, namespaces } = principal;
  if (namespaces === undefined) return;
  let isEmpty = true;
  // The full name of a key has the same form as the name of a lock.
  for (const held of machine.namesOfLease(lease)) {
    isEmpty = false;
    const owner = ownerIn(held);
    const key = held.slice(held.indexOf('/') + 1);
    const namespace = decidingNamespace(principal, right, namespaceOfLock(held), key);
    if (owner === undefined ? isAllowed(principal, right, namespace) : owner === name) continue;
    throw denied(`lease ${lease} has an owner, a key or a lock that is closed to '${name}'`);
  }
  if (isEmpty && machine.query({ type: 'lease', lease }).lease !== undefined) {
    throw denied(`lease ${lease} was not granted to the token '${name}'`);
  }
}

export function ownerIn(lock: string): string | undefined {
  const isRecord = lock.startsWith(`${LEASE_OWNERS}/`);
  return isRecord ? lock.slice(lock.indexOf('/', LEASE_OWNERS.length + 1) + 1) : undefined;
}
