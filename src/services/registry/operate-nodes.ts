// What an operator does with the registrations of other processes.
import { CoxswainError } from '../../errors.ts';
import { jsonValues, KvClient, type KvProposer, refusalError, type Write } from '../../kv/index.ts';
import { operatorKeyOf } from '../../kv/internal.ts';
import type { NodeInfo } from './node-info.ts';
import {
  checkService,
  isDrainedByEdit,
  NAMESPACE,
  type NodeRecord,
  nodeOf,
  type Override,
  overriddenKeyOf,
  overrideOf,
  type Stored,
  withOverride,
} from './node-record.ts';

export interface RegistryList {
  readonly nodes: readonly NodeInfo[];
  /** By the key of the node, which need not be registered. */
  readonly overrides: ReadonlyMap<string, Override>;
}

type OperatorCommand = { readonly drained: boolean } | { readonly weight: number | undefined };

/** The node may write its key between the read and the write. */
const MAX_ATTEMPTS = 10;
const NOT_APPLIED = { outcome: 'not-applied' } as const;
const JSON_VALUES = jsonValues<object>();

/** Lists one service, or all. */
export async function listRegistry(
  proposer: KvProposer,
  service: string | undefined,
): Promise<RegistryList> {
  if (service !== undefined) checkService('services', service);
  const kv = new KvClient<NodeRecord>({ proposer, namespace: NAMESPACE });
  const records: Stored[] = [];
  const overrides = new Map<string, Override>();
  for await (const version of kv.list(service === undefined ? '' : `${service}/`)) {
    const key = overriddenKeyOf(version.key);
    if (key === undefined) records.push(version);
    else overrides.set(key, overrideOf(version.content) ?? {});
  }
  const nodes = records.flatMap((record) => nodeOf(record, overrides.get(record.key)) ?? []);
  return { nodes, overrides };
}

/** A malformed key overrides nothing, as in views, which warn about it. */
export async function readOverride(
  kv: KvClient<NodeRecord>,
  key: string,
  signal: AbortSignal,
): Promise<Override> {
  try {
    return overrideOf((await kv.get(operatorKeyOf(key), { signal }))?.content) ?? {};
  } catch (error) {
    if ((error as CoxswainError).code === 'ERR_VERSION_RECORD') return {};
    throw error;
  }
}

/**
 * Begins or ends the operator's drain. Resolves to undefined if the node has left the registry.
 * Rejects with ERR_CONDITION for an unknown node, and for one that only keeps itself out.
 */
export function setNodeState(
  proposer: KvProposer,
  key: string,
  state: 'draining' | 'up',
): Promise<NodeInfo | undefined> {
  return operate(proposer, key, { drained: state === 'draining' });
}

/** Undefined ends the override. Rejects with ERR_CONDITION or ERR_VERSION_UNSUPPORTED. */
export function setNodeWeight(
  proposer: KvProposer,
  key: string,
  weight: number | undefined,
): Promise<NodeInfo | undefined> {
  return operate(proposer, key, { weight });
}

/** Writes the operator's key, and its result into the node's key, which keeps its lease. */
async function operate(
  proposer: KvProposer,
  key: string,
  order: OperatorCommand,
): Promise<NodeInfo | undefined> {
  const kv = new KvClient<NodeRecord>({ proposer, namespace: NAMESPACE });
  const ownName = { namespace: NAMESPACE, key };
  const operatorName = { namespace: NAMESPACE, key: operatorKeyOf(key) };
  for (let attempt = 1, hasOperatorKeys = true; ; attempt++) {
    const [present, stored] = await Promise.all([kv.get(key), kv.get(operatorName.key)]);
    const node = present && nodeOf(present);
    const record = node && { ...(present?.content as NodeRecord), incarnation: node.incarnation };
    if (record === undefined && stored === undefined) {
      throw new CoxswainError('ERR_CONDITION', `no node is registered as ${key}`, NOT_APPLIED);
    }
    const before = {
      ...overrideOf(stored?.content),
      ...(record && isDrainedByEdit(record) && { drained: true }),
    };
    const after = overrideOf({ ...before, ...order }) ?? {};
    const isResume = 'drained' in order && !order.drained;
    const next = record && withOverride(undrained(record, isResume), after);
    if (isResume && !before.drained && next !== undefined && next.state !== 'up') {
      const why = next.state === 'starting' ? 'is still starting' : 'has made itself draining';
      throw new CoxswainError('ERR_CONDITION', `${key} ${why}`, NOT_APPLIED);
    }
    const writes: Write[] = [];
    if (next !== undefined && hasOperatorKeys) {
      // Before version 18, `keepsLifetime` has the whole transaction refused.
      writes.push({ ...ownName, ...encoded(next), keepsLifetime: true });
    } else if (next !== undefined) {
      const { isDrained: _isDrained, ...edited } = next;
      writes.push({ ...ownName, ...encoded(edited), keepsLease: true });
    }
    if (hasOperatorKeys && Object.keys(after).length > 0) {
      writes.push({ ...operatorName, ...encoded(after) });
    } else if (stored !== undefined) writes.push({ ...operatorName, delete: true });
    const conditions = [
      { ...ownName, revision: present?.revision ?? 0 },
      { ...operatorName, revision: stored?.revision ?? 0 },
    ];
    const { result } = await proposer.propose({ type: 'write', writes, conditions });
    if (result.ok) return nodeOf({ key, revision: result.revision, content: next }, after);
    const error = refusalError(result);
    if (error.code === 'ERR_VERSION_UNSUPPORTED' && hasOperatorKeys) {
      if ('weight' in order) throw needsUpgrade();
      hasOperatorKeys = false;
    } else if (error.code !== 'ERR_CONDITION' || attempt >= MAX_ATTEMPTS) throw error;
  }
}

/** The record without an operator's drain. A process of 0.8.0 does not say whose drain it has. */
function undrained(record: NodeRecord, isResume: boolean): NodeRecord {
  if (record.own !== undefined) return { ...record, state: record.own.state };
  return isResume && record.state === 'draining' ? { ...record, state: 'up' } : record;
}

function encoded(value: object): Pick<Write, 'content' | 'contentType'> {
  return { content: JSON_VALUES.encode(value), contentType: 'application/json' };
}

function needsUpgrade(): CoxswainError {
  const message = "an operator's weight needs 0.9.0 or later on every member: finish the upgrade";
  return new CoxswainError('ERR_VERSION_UNSUPPORTED', message, { ...NOT_APPLIED, retryable: true });
}
