// A site that was restored from a backup has lost its latest writes, and gives their revisions to
// others. Other sites know these revisions, and would ignore the new writes. So the site begins a
// new epoch, of which nobody knows a revision. It notices the loss when it receives a version that
// knows more of its writes than there are.
import { randomBytes } from 'node:crypto';
import { CoxswainError } from '../../errors.ts';
import type { KvCommand, KvProposer } from '../../kv/index.ts';

/** The machine's refusal, which names its site. The text is a result, so it never changes. */
const LOST_WRITES = /^a received version knows a write of (\S+) that never was$/;

/**
 * Begins an epoch if `error` says that this site has lost writes. Returns false if it says anything
 * else, or if the machine version in force has no epochs.
 */
export async function beginEpochAfter(error: unknown, proposer: KvProposer): Promise<boolean> {
  const isRefusal = error instanceof CoxswainError && error.code === 'ERR_VERSION_RECORD';
  const from = isRefusal ? LOST_WRITES.exec(error.message)?.[1] : undefined;
  if (from === undefined) return false;
  const { revision: since } = await proposer.read({ type: 'get', namespace: '.sync', key: from });
  const epoch = randomBytes(8).toString('hex');
  // Without a sync engine nobody would ever forget deletions, so none are kept for other sites.
  const command: KvCommand = { type: 'epoch', from, epoch, since, cluster: '' };
  const { result } = await proposer.propose(command);
  return result.ok;
}
