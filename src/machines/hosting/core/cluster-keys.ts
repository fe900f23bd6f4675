// Reads and writes the keys in which a cluster keeps facts about itself, as JSON. Snapshots and
// backups have them like any other key.
import type { KvCommand, KvMachine } from '../../../kv/index.ts';
import { CLUSTER_NAMESPACE as namespace } from '../../../lib/cluster-namespace.ts';

export interface ClusterKey<T> {
  readonly value: T;
  readonly revision: number;
}

export function readClusterKey<T>(keys: KvMachine, key: string): ClusterKey<T> | undefined {
  const [version] = keys.query({ type: 'get', namespace, key }).versions;
  if (version?.content === undefined) return undefined;
  return { value: JSON.parse(Buffer.from(version.content).toString()), revision: version.revision };
}

export function writeOfClusterKey(key: string, value: object): KvCommand {
  const content = new TextEncoder().encode(JSON.stringify(value));
  return { type: 'write', writes: [{ namespace, key, content, contentType: 'application/json' }] };
}
