// A site that was restored from a backup has lost its latest writes, and reuses their revisions.
// Other sites already know these revisions, and would ignore the new writes. So the site begins a
// new epoch, which is in no version vector yet. It detects the loss when it receives a version
// whose causal context includes a write that it does not have.
import { randomBytes } from 'node:crypto';
import { CoxswainError } from '../../errors.ts';
import type { KvCommand, KvProposer } from '../../kv/index.ts';

/**
 * The machine's refusal, which names its site. The text is a command result, so it never changes.
 */
const LOST_WRITES = /^a received version knows a write of (\S+) that never was$/;

/**
 * Begins an epoch if `error` says that this site has lost writes. Returns false if it says anything
 * else.
 */
export async function beginEpochAfter(error: unknown, proposer: KvProposer): Promise<boolean> {
  const isRefusal = error instanceof CoxswainError && error.code === 'ERR_VERSION_RECORD';
  const from = isRefusal ? LOST_WRITES.exec(error.message)?.[1] : undefined;
  if (from === undefined) return false;
  const { revision: since } = await proposer.read({ type: 'get', namespace: '.sync', key: from });
  const epoch = randomBytes(8).toString('hex');
  // Without a sync engine nothing would purge tombstones, so none are kept for other sites.
  const command: KvCommand = { type: 'epoch', from, epoch, since, cluster: '' };
  const { result } = await proposer.propose(command);
  return result.ok;
}
