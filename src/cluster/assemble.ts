// Puts a `Cluster` on top of the backend of a member or of a worker.

import { handWrittenCalls } from '../machines/hosting/hand-written/calls.ts';
import { BackedCluster, type CallSettings } from './backed-cluster.ts';
import type { Cluster } from './cluster.ts';
import type { MemberBackend } from './member/member-backend.ts';
import type { MachineSettings } from './options/check-machines.ts';
import type { OwnMachines } from './options/options.ts';
import type { WorkerBackend } from './worker/worker-backend.ts';

export function memberCluster<M extends OwnMachines>(
  backend: MemberBackend,
  settings: CallSettings,
): Cluster<M> {
  const extras = {
    prepareHandler: () => backend.endpoints.prepare(),
    sync: backend.sites?.engine,
    get node() {
      return backend.node as Cluster['node'];
    },
  };
  return new BackedCluster<M>(backend, settings, extras, backend.handWritten);
}

export function workerCluster<M extends OwnMachines>(
  backend: WorkerBackend,
  settings: CallSettings & MachineSettings,
): Cluster<M> {
  const extras = {
    prepareHandler: () => backend.endpoints.prepare(),
    node: undefined,
    sync: undefined,
  };
  const calls = [...settings.factories.keys()].map(
    (name) => [name, handWrittenCalls(name, backend)] as const,
  );
  return new BackedCluster<M>(backend, settings, extras, calls);
}
