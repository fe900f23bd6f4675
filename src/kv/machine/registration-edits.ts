// Refuses an edit of a node's key in the service registry, from machine version 18 on. The node
// would undo the edit, and a plain write would keep a dead node in the registry for ever.
import { decodeUtf8 } from '../../lib/encodings.ts';
import type { Condition, KvRefusal, Write } from '../commands/commands.ts';
import { operatorKeyOf, REGISTRY_NAMESPACE } from '../commands/registry-keys.ts';
import { nameOf } from '../state/key-name.ts';
import type { KvState } from '../state/kv-state.ts';

/**
 * A node's write names its lease, and an operator's command has a condition on the operator's key.
 * Neither is an edit. Applications may have keys of their own in the namespace.
 */
export function refuseEdit(
  state: KvState,
  write: Write,
  conditions: readonly Condition[],
): KvRefusal | undefined {
  if (write.namespace !== REGISTRY_NAMESPACE) return undefined;
  const { content, keepsLease, keepsLifetime, key, lease, received } = write;
  if (content === undefined || received !== undefined) return undefined;
  if (lease !== undefined && !keepsLease && !keepsLifetime) return undefined;
  if (state.leases.of(nameOf(write)) === undefined) return undefined;
  if (!isRegistration(state.histories.find(write)?.latest.content)) return undefined;
  const operatorKey = operatorKeyOf(key);
  if (conditions.some((each) => 'key' in each && each.key === operatorKey)) return undefined;
  const message =
    `only its own process writes the registration ${key}; use \`coxswain services drain\`, ` +
    '`resume` or `weight` of 0.9.0 or later';
  return { reason: 'invalid', message };
}

function isRegistration(content: Uint8Array | undefined): boolean {
  try {
    const { address, process, state } = JSON.parse(decodeUtf8(content ?? new Uint8Array(0)));
    return [address, process, state].every((field) => typeof field === 'string');
  } catch {
    return false;
  }
}
