// Copies a stopped member. No member can run on the copy, but a new cluster can begin with it.
import { BACKUP } from '../formats/index.ts';
import { copyMember } from './copy-member.ts';
import { type MemberStore, sourceOf, targetOf } from './folder.ts';

/**
 * Copies the log and the latest snapshot of a stopped member into an empty store, and reads the
 * copy again. Rejects with ERR_STORE_… if something is damaged. `verify` then says more. A new
 * directory is for the storage that has written the old one.
 *
 * `RaftNode.open` refuses a backup with ERR_IDENTITY_TAKEN. Use `recover` to begin a new cluster
 * with it. A member whose snapshot is shallow is refused with ERR_INVALID_OPTION.
 */
export async function backup(from: MemberStore, to: MemberStore): Promise<void> {
  const source = await sourceOf(from);
  await copyMember(source, await targetOf(to), ({ identity, log }) => ({
    identity: { ...identity, incarnation: BACKUP },
    hardState: log.hardState,
    header: (header) => header,
    entry: (entry) => entry,
  }));
}
