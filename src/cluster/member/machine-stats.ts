// Describes the host's machines on this member, for the inspector and metrics. It reads what is
// known already, and walks no state.
import type { MachineStats } from '../../monitor/index.ts';
import { PROPOSE, READ } from '../hand-written/envelopes.ts';
import type { HandWrittenMachine } from '../hand-written/hand-written-machine.ts';
import type { ClusterMachine } from '../machines/cluster-machine.ts';
import type { CustomMachine } from '../machines/custom-machine.ts';
import { sizeOf } from '../machines/machine-quota.ts';
import type { Supervisor } from '../supervision/supervisor.ts';

export function machineStats(
  cluster: ClusterMachine,
  supervisor: Supervisor | undefined,
): readonly MachineStats[] {
  const all = cluster.supported.map(([name, codeVersion]): MachineStats => {
    const handWritten = cluster.handWritten.all.find((each) => each.name === name);
    if (handWritten !== undefined) return handWrittenStats(handWritten);
    const own = cluster.find(name);
    const isMeasured = own?.measured !== undefined && own.measured.digest !== 'failed';
    return {
      name,
      isHandWritten: false,
      state: stateOf(own),
      fault: own?.suspension?.message ?? own?.measured?.fault,
      version: own?.version ?? 0,
      codeVersion,
      bytes: isMeasured ? sizeOf(own.measured).totalBytes : undefined,
      pendingTimers: own?.machine.pendingTimers,
      calls: own?.counts.read() ?? [],
      comparison: supervisor?.lastComparison(name),
    };
  });
  return all.sort((one, other) => (one.name < other.name ? -1 : 1));
}

function stateOf(own: CustomMachine | undefined): MachineStats['state'] {
  if (own === undefined) return 'waiting';
  if (own.suspension !== undefined) return 'suspended';
  if (own.isOutvoted) return 'outvoted';
  return own.measured?.fault === undefined ? 'ok' : 'unsaved';
}

function handWrittenStats(machine: HandWrittenMachine): MachineStats {
  const { bytes, commands, isCompared, name, queries, supported, version } = machine;
  return {
    name,
    isHandWritten: true,
    isInDigest: isCompared,
    state: version === 0 ? 'waiting' : 'ok',
    version,
    codeVersion: supported,
    bytes: bytes === 0 ? undefined : bytes,
    calls: [
      { kind: 'command', name: PROPOSE, calls: commands },
      { kind: 'query', name: READ, calls: queries },
    ],
  };
}
