// What an operator does with the registrations of other processes.
import { CoxswainError } from '../../errors.ts';
import { jsonValues, KvClient, type KvProposer, refusalError } from '../../kv/index.ts';
import type { NodeInfo } from './node-info.ts';
import { checkService, NAMESPACE, type NodeRecord, nodeOf } from './node-record.ts';

/** The node may write its key between the read and the write. */
const MAX_ATTEMPTS = 5;
const NOT_APPLIED = { outcome: 'not-applied' } as const;

/** Lists the nodes of one service, or of all. */
export async function listNodes(
  proposer: KvProposer,
  service: string | undefined,
): Promise<readonly NodeInfo[]> {
  if (service !== undefined) checkService('services', service);
  const records = new KvClient<NodeRecord>({ proposer, namespace: NAMESPACE });
  const nodes: NodeInfo[] = [];
  for await (const version of records.list(service === undefined ? '' : `${service}/`)) {
    const node = nodeOf(version);
    if (node !== undefined) nodes.push(node);
  }
  return nodes;
}

/**
 * The key keeps its lease, so a node that hangs or has died still leaves the registry. Rejects with
 * ERR_CONDITION or ERR_VERSION_UNSUPPORTED.
 */
export async function setNodeState(
  proposer: KvProposer,
  key: string,
  state: 'draining' | 'up',
): Promise<NodeInfo> {
  const codec = jsonValues<NodeRecord>();
  const records = new KvClient({ proposer, namespace: NAMESPACE, codec });
  const name = { namespace: NAMESPACE, key };
  for (let attempt = 1; ; attempt++) {
    const present = await records.get(key);
    const node = present && nodeOf(present);
    if (present?.content === undefined || node === undefined) {
      throw new CoxswainError('ERR_CONDITION', `no node is registered as ${key}`, NOT_APPLIED);
    }
    if (node.state === state) return node;
    if (state === 'up' && node.state === 'starting') {
      throw new CoxswainError('ERR_CONDITION', `${key} is still starting`, NOT_APPLIED);
    }
    const content = codec.encode({ ...present.content, state, incarnation: node.incarnation });
    const { result } = await proposer.propose({
      type: 'write',
      writes: [{ ...name, content, contentType: 'application/json', keepsLease: true }],
      conditions: [{ ...name, revision: present.revision }],
    });
    if (result.ok) return { ...node, state };
    const error = refusalError(result);
    if (error.code !== 'ERR_CONDITION' || attempt === MAX_ATTEMPTS) throw error;
  }
}
