// One member of one site. `openCluster` reads its members and peers from COXSWAIN_* variables.
import { openCluster } from 'coxswain/cluster';
import { ConflictStore, VersionManager } from 'coxswain/sync';
import { detector, machines, resolver, strategies } from './parts.ts';

const cluster = await openCluster({ machines, resolver, detector, strategies });
const sales = { proposer: cluster.proposer, namespace: 'sales' };
const versions = new VersionManager<string[]>(sales);
const conflicts = new ConflictStore<string[]>(sales);

// A real application would call these from its routes.
const actions = {
  async sell(item: string, buyer: string) {
    const { result: receipt } = await cluster.machines.receipts.propose('next');
    const before = await versions.getCurrent(item);
    const buyers = [...(before?.content ?? []), buyer];
    // The write rejects with ERR_CONDITION if a sale or a sync has changed the key since the read.
    const ifRevision = before?.revision ?? 0;
    const { version } = await versions.createVersion(item, buyers, { ifRevision });
    return { receipt, version };
  },
  buyers: async (item: string) => (await versions.getCurrent(item))?.content?.join(', '),
  stamp: async (item: string) => (await versions.getCurrent(item))?.stamp,
  undo: (item: string, version: number) => versions.rollbackVersion(item, version),
  remove: (item: string) => versions.deleteCurrent(item),
  async openConflicts() {
    const open: string[] = [];
    for await (const { conflict } of conflicts.list({ isOpen: true })) {
      open.push(`${conflict.key} (${conflict.type})`);
    }
    return open.join(', ');
  },
  leader: async () => cluster.node?.status().leader,
};

export type Actions = typeof actions;

process.on('message', async ([action, ...args]: [keyof Actions, never, never]) => {
  process.send?.({ result: await actions[action](...args) });
});
process.once('disconnect', () => cluster.close());
await cluster.ready();
process.send?.({});
