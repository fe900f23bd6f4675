// The option `ifRevision` of imports, rollbacks and deletions of many keys.
//
// A query first checks that no key with the prefix was written after that revision. Another write
// may still come between that query and the first transaction, so the transaction repeats the
// condition.
import type { WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { KvCommand, WriteCommand } from '../commands/commands.ts';
import type { KvProposer } from './propose-writes.ts';

type UnchangedPrefix = NonNullable<WriteCommand['ifUnchanged']>;

/** Returns a proposer for the first transaction. Its `propose` rejects with ERR_CONDITION. */
export function ifUnchangedProposer(
  proposer: KvProposer,
  ifUnchanged: UnchangedPrefix,
): KvProposer {
  return {
    read: (query, options) => proposer.read(query, options),
    async propose(command, wait) {
      const proposed = await proposer.propose({ ...command, ifUnchanged } as KvCommand, wait);
      const { result } = proposed;
      if (result.ok) return proposed;
      if (result.reason !== 'condition' || result.revision <= ifUnchanged.revision) return proposed;
      throw await laterWriteError(proposer, { ...ifUnchanged, ...result }, wait ?? {});
    },
  };
}

/** Names the author of the write, because a repeated job may have met its own first run. */
export async function laterWriteError(
  proposer: KvProposer,
  { key, namespace, prefix, revision }: UnchangedPrefix & { readonly key: string | undefined },
  { signal, timeoutMs }: WaitOptions,
): Promise<CoxswainError> {
  const reading =
    key === undefined
      ? undefined
      : proposer.read({ type: 'history', namespace, key, limit: 1 }, { signal, timeoutMs });
  // The refusal stands, whether or not its author can be read.
  const latest = (await reading?.catch(() => undefined))?.versions[0];
  const { createdBy, reason } = latest?.revision === revision ? latest : {};
  const origin = `${createdBy ? ` by ${createdBy}` : ''}${reason ? ` (${reason})` : ''}`;
  const written = `a key in ${namespace}/${prefix} was written at revision ${revision}${origin}`;
  const message = `${written}: read the keys again, and retry`;
  return new CoxswainError('ERR_CONDITION', message, { outcome: 'not-applied' });
}
