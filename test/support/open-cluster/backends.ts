// Three members in memory on a manual clock, each with a `Cluster` on top. The cluster is given
// nothing but a proposer and a feed, as a process without a node would give it.
import { createMemoryCluster } from 'coxswain';
import { KvMachine, type KvProposer } from 'coxswain/kv';
import { ManualClock } from 'coxswain/testkit';
import { onTestFinished } from 'vitest';
import { BackedCluster } from '../../../src/cluster/backed-cluster.ts';
import type { Backend } from '../../../src/cluster/backend.ts';
import { recordingLogger } from './members.ts';

export async function backedWorld({ epochMs = 0, size = 3, settings = {} } = {}) {
  const clock = new ManualClock(epochMs);
  const { lines, logger } = recordingLogger();
  const settled = async <T>(promise: Promise<T>): Promise<T> => {
    let isDone = false;
    const done = () => (isDone = true);
    promise.then(done, done);
    await clock.until(() => isDone);
    return promise;
  };
  const stateMachine = () => KvMachine.create(settings);
  const members = await settled(createMemoryCluster({ size, clock, stateMachine }));
  const leader = await settled(members.leader());
  await clock.advance(500);
  onTestFinished(() => settled(members.close()));

  /** `skew.ms` is added to the wall clock of this process. */
  function clusterOn(id: string, more: Partial<Backend> = {}, skew = { ms: 0 }) {
    const [node, machine] = [members.node(id), members.machine(id)];
    const proposer: KvProposer = {
      propose: (command, options) => node.propose(command, options),
      read: (query, options) => node.read(query, options),
    };
    const backend = {
      proposer,
      feed: {
        get revision() {
          return machine.revision;
        },
        changeAfter: machine.changeAfter.bind(machine),
        onChange: machine.onChange.bind(machine),
        onGrant: machine.onGrant.bind(machine),
      },
      clock: {
        now: () => clock.now(),
        wallMs: () => clock.wallMs() + skew.ms,
        after: clock.after.bind(clock),
        soon: clock.soon.bind(clock),
      },
      logger,
      hasStoredState: false,
      isCaughtUp: true,
      addresses: ['test'],
      site: 'main',
      peers: [],
      fault: new Promise(() => undefined),
      ready: async () => undefined,
      beginClosing: () => undefined,
      close: async () => undefined,
      ...more,
    } as Backend;
    const extras = { handler: () => undefined, node: undefined, sync: undefined };
    const cluster = new BackedCluster(backend, { machines: new Map() }, extras);
    onTestFinished(() => settled(cluster.close()));
    return cluster;
  }
  const follower = members.ids.find((id) => id !== leader.id) ?? leader.id;
  return { clock, clusterOn, follower, leader: leader.id, lines, members, settled };
}
