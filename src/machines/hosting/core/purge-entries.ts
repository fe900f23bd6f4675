// What the command `purge` does to the replicated state. It blanks the patches and kept results of
// every machine, and stores its own index in a key. Snapshots have that key, so a member that has
// missed the entry, or has crashed since, still learns that it has to remove its files.
import type { ApplyContext } from '../../../contracts/index.ts';
import type { KvCommand, KvMachine } from '../../../kv/index.ts';
import type { PurgeQuery, PurgeReport, PurgeStatus } from '../../../kv/purge/index.ts';
import type { NodeStatus } from '../../../node/index.ts';
import { readClusterKey, writeOfClusterKey } from './cluster-keys.ts';
import { MachineContext } from './machine-context.ts';
import type { SupervisedMachine } from './supervised-machine.ts';

export interface PurgeObserver {
  /** Is called while the entry is applied, so before any snapshot has it. */
  applied(index: number): void;
  status(query: PurgeQuery): PurgeStatus | null;
}

type ReportingMember = Pick<NodeStatus, 'cluster' | 'id'>;

export const PURGE_KEY = 'purge';

export class PurgeEntries {
  observer: PurgeObserver | undefined;
  readonly #keys: KvMachine;

  constructor(keys: KvMachine) {
    this.#keys = keys;
  }

  /** The entry of the latest purge, or 0. */
  get index(): number {
    return this.#read<{ index: number }>(PURGE_KEY)?.index ?? 0;
  }

  reportOf(member: ReportingMember): PurgeReport {
    return this.#read<PurgeReport>(keyOf(member)) ?? { index: 0, directories: [] };
  }

  /** Returns false while a machine is paused: its next version has a copy of its patches. */
  apply(
    machines: readonly SupervisedMachine[],
    paused: readonly string[],
    entry: ApplyContext,
  ): unknown {
    for (const each of machines.filter(({ name }) => !paused.includes(name))) {
      const blank = () => {
        const { patches, records } = each.machine.contents;
        patches.blank();
        records.blank();
      };
      each.change(blank, new MachineContext(entry, each));
    }
    if (paused.length > 0) return false;
    const result = this.#keys.apply(writeOfClusterKey(PURGE_KEY, { index: entry.index }), entry);
    if (result.ok) this.observer?.applied(entry.index);
    return result;
  }

  #read<T>(key: string): T | undefined {
    return readClusterKey<T>(this.#keys, key)?.value;
  }
}

export function reportCommand(member: ReportingMember, report: PurgeReport): KvCommand {
  return writeOfClusterKey(keyOf(member), report);
}

/** A restored cluster has the files from before the purge again, so old reports do not count. */
export function reportsPrefix(cluster: string): string {
  return `purged/${cluster}/`;
}

function keyOf({ cluster, id }: ReportingMember): string {
  return reportsPrefix(cluster) + id;
}
