// The table of all simulators. Each one is the program `main.ts` in the directory of its name.

/** A number of seeds, and further arguments. */
export type Search = readonly [seeds: number, ...args: string[]];

export interface Simulator {
  readonly purpose: string;
  /** This many seeds from 0 on are divided among the shares. */
  readonly smoke: number;
  /** For the search, with fresh seeds. */
  readonly nightly: readonly Search[];
  /** True if the simulator uses real servers, and therefore real time. */
  readonly usesServers?: true;
}

export const SIMULATORS: Readonly<Record<string, Simulator>> = {
  core: {
    purpose: 'the Raft core under all faults',
    smoke: 100,
    nightly: [[300], [300, '--leases']],
  },
  disk: { purpose: 'whole nodes on disks that fail', smoke: 10, nightly: [[30]] },
  'shallow-snapshots': { purpose: 'a machine on its own database', smoke: 2, nightly: [[20]] },
  sites: {
    purpose: 'replication between sites',
    smoke: 25,
    nightly: [
      [150],
      [100, '--story', 'fork'],
      [100, '--story', 'images'],
      [100, '--story', 'unequal'],
      [100, '--story', 'devices'],
      [100, '--story', 'links'],
      [1000, '--story', 'merges'],
    ],
  },
  fleet: { purpose: 'the default merge on devices that go offline', smoke: 12, nightly: [[36]] },
  swarm: {
    purpose: 'random subsets of all features and faults',
    smoke: 0,
    nightly: [
      [60],
      [30, '--profile', 'archive'],
      [20, '--profile', 'backups'],
      [10, '--profile', 'links'],
      [15, '--profile', 'regions'],
      [15, '--profile', 'leases'],
      [10, '--profile', 'congestion'],
      [12, '--profile', 'rollbacks'],
      [20, '--profile', 'elections'],
      [20, '--profile', 'replacements'],
      [26, '--profile', 'gray'],
      [20, '--profile', 'billing'],
      [30, '--profile', 'bootstrap'],
      [30, '--profile', 'outbox'],
      [40, '--profile', 'wallet'],
    ],
  },
  tables: {
    purpose: 'replication of random tables between real databases',
    smoke: 16,
    nightly: [[200, '--budget', '64']],
    usesServers: true,
  },
};
