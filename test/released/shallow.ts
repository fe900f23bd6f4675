// Opens the member of shallow-0.3.tar.gz, whose folder has a shallow snapshot.
import { MemoryNetwork, RaftNode } from 'coxswain';
import { FileStorage } from 'coxswain/file';
import { SyncedReplica, type TestDatabase } from '../support/cluster/stored-replica.ts';

export async function openMember(folder: string, database: TestDatabase) {
  const member = { id: 'a', address: 'a' };
  return RaftNode.open({
    cluster: 'shallow',
    ...member,
    bootstrap: [member],
    stateMachine: new SyncedReplica(database),
    storage: await FileStorage.open(folder),
    transport: new MemoryNetwork().transport('a'),
    snapshot: { keepEntries: 0 },
  });
}
