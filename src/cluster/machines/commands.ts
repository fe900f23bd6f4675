// The commands and queries that a cluster has besides those of a `KvMachine`. They have a `type`
// like those, so a plain `KvMachine` refuses them as unknown, and changes nothing.
import type { Proposer } from '../../contracts/index.ts';
import type { MachineCall } from '../../defined/index.ts';
import type { KvCommand, KvQuery } from '../../kv/index.ts';

/** The versions of own machines, by name. A list, because a name may be `__proto__`. */
export type MachineVersions = readonly (readonly [name: string, version: number])[];

/** A command or a query for one of the host's own machines. */
export interface OwnCall {
  readonly type: 'machine';
  readonly machine: string;
  readonly call: MachineCall;
}

/** Brings own machines into force, or raises their versions. It never lowers one. */
export interface RaiseMachines {
  readonly type: 'raise-machines';
  readonly versions: MachineVersions;
}

/** Its answer is the `MachineVersions` in force. */
export interface VersionsQuery {
  readonly type: 'machine-versions';
}

export type ClusterCommand = KvCommand | OwnCall | RaiseMachines;
export type ClusterQuery = KvQuery | OwnCall | VersionsQuery;
export type ClusterProposer = Proposer<ClusterCommand, unknown, ClusterQuery, unknown>;

export function areVersions(given: unknown): given is MachineVersions {
  const isPair = (pair: unknown) =>
    Array.isArray(pair) && typeof pair[0] === 'string' && Number.isSafeInteger(pair[1]);
  return Array.isArray(given) && given.every(isPair);
}
