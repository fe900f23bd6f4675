// A read at a revision must not answer from an earlier state.
import type { ReadOptions } from '../../contracts/index.ts';
import type { KvAnswer, KvQuery } from '../commands/commands.ts';
import { checkRevisionExists } from '../commands/option-rules.ts';
import type { KvProposer } from './propose-writes.ts';

/**
 * Rejects with ERR_INVALID_OPTION if the cluster does not have the query's revision. A member that
 * lacks it may only lag, so the read is repeated as a linearizable one first.
 */
export async function readAtRevision(
  reader: Pick<KvProposer, 'read'>,
  query: KvQuery & { readonly revision?: number },
  options: ReadOptions,
): Promise<KvAnswer> {
  const { revision = 0 } = query;
  const answer = await reader.read(query, options);
  if (revision <= answer.revision) return answer;
  const latest = await reader.read(query, { ...options, consistency: 'linearizable' });
  checkRevisionExists(revision, latest.revision);
  return latest;
}
