// Reads what the preview of a restore needs from a cluster's snapshots and commands.
import type { SnapshotStore, StoredSnapshot } from '../../../contracts/index.ts';
import { decodeContent } from '../../../formats/index.ts';
import { KvMachine } from '../../../kv/index.ts';
import { inputOfCall, isOutboxRequest, kindOfCall, unpackChanges } from '../../index.ts';
import { type ClusterCommand, isCustomCall } from '../core/commands.ts';
import { PurgeEntries } from '../core/purge-entries.ts';
import { readSnapshot } from '../state/cluster-snapshot.ts';

/** A consumer's request to the outbox of a machine. */
export interface LoggedExchange {
  readonly machine: string;
  /** True if it is part of a change set. */
  readonly isRecorded: boolean;
  /** The numbers of the messages whose attempts have ended. */
  readonly ended: readonly number[];
}

/** Returns the entry of the latest purge, or 0. `snapshot` must be a whole one. */
export async function purgeInSnapshot(
  store: Pick<SnapshotStore, 'read'>,
  { id }: StoredSnapshot,
): Promise<number> {
  const keys = await KvMachine.create();
  const { machine: content } = await decodeContent(id, store.read(id));
  const skip = () => undefined;
  const readers = { versions: skip, machine: skip, notes: skip };
  await readSnapshot(content, { ...readers, keys: (chunks) => keys.restore(chunks) });
  await content.return();
  return new PurgeEntries(keys).index;
}

export function exchangeIn(logged: unknown): LoggedExchange | undefined {
  const command = logged as ClusterCommand | undefined;
  const of = (machine: string, request: unknown, isRecorded: boolean) =>
    isOutboxRequest(request) && request.type === 'exchange'
      ? { machine, isRecorded, ended: request.ended.map(([number]) => number) }
      : undefined;
  if (command?.type === 'changes') {
    return of(command.machine, unpackChanges(command.set).outbox?.request, true);
  }
  if (!isCustomCall(command) || kindOfCall(command.call) !== 'outbox') return undefined;
  return of(command.machine, inputOfCall(command.call), false);
}
