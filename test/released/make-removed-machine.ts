// Writes removed-machine-0.9.tar.gz: `tsx make-removed-machine.ts FOLDER`, then pack `a`.
import { join } from 'node:path';
import { defineMachine, MemoryNetwork } from 'coxswain';
import { openCluster } from 'coxswain/cluster';
import { activationCommand } from '../../src/machines/hosting/core/version-hold.ts';

const Counter = defineMachine({
  state: () => ({ count: 0 }),
  commands: { add: (it) => ++it.count },
});
const options = {
  data: join(process.argv[2], 'a'),
  createTransport: () => new MemoryNetwork().transport('a'),
  holdVersions: true,
};

const first = await openCluster({ ...options, machines: { kept: Counter, gone: Counter } });
await Promise.all([first.machines.kept.add(), first.machines.gone.add()]);
await first.close();

const { close, node, ready } = await openCluster({ ...options, machines: { gone: null } });
await ready();
await node.propose({ type: 'remove-machine', machine: 'gone', term: node.status().term });
await node.propose(activationCommand());
await close();
