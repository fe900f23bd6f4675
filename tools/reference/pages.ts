// Lists the tables of options in docs/reference, and the interface from which each is made.

export interface OptionsTable {
  /** The heading: the call that takes the options. */
  readonly title: string;
  /** One sentence below the heading. */
  readonly about: string;
  /** The exported interface with the options. Its name is unique in src. */
  readonly type: string;
  /** A prefix for each name, for options within an option: `limits.`. */
  readonly prefix?: string;
  /** Every option has a default, although the type does not say so. */
  readonly areOptional?: boolean;
  /** Simpler types to show for options whose declared types serve inference. */
  readonly types?: Readonly<Record<string, string>>;
}

export const OPTIONS_TABLES: readonly OptionsTable[] = [
  {
    title: 'openCluster',
    about:
      'A whole member in one call. Most options can also ' +
      'be [variables](../guide/cluster.md#options-and-variables).',
    type: 'ClusterOptions',
  },
  {
    title: 'defineMachine',
    about: 'A [state machine](../guide/state-machines.md) with the state `S`.',
    type: 'MachineDefinition',
    types: {
      constraints: 'Constraints<S>',
      invariants: 'Invariants<S>',
      commands: 'Record<string, (state, input, context) => result>',
      queries: 'Record<string, (state, input) => result>',
      timers: 'Record<string, (state, input, context) => void>',
      outbox: 'Record<string, OutboxMessage>',
      migrate: '(earlierState, from, context) => S | void',
    },
  },
  {
    title: 'cluster.every',
    about: 'A recurring job.',
    type: 'EveryOptions',
  },
  {
    title: 'RaftNode.open',
    about: 'One member of a cluster.',
    type: 'RaftNodeOptions',
  },
  {
    title: 'limits',
    about: 'Nothing in a member grows without a limit. These are the limits of `RaftNode.open`.',
    type: 'Limits',
    prefix: 'limits.',
    areOptional: true,
  },
  {
    title: 'sessions',
    about: 'The leader writes these into the log with each session that it opens.',
    type: 'SessionLimits',
    prefix: 'sessions.',
    areOptional: true,
  },
  {
    title: 'lease',
    about: 'What reads with `lease` consistency and `whileLeader` rely on.',
    type: 'LeaseOptions',
    prefix: 'lease.',
    areOptional: true,
  },
  {
    title: 'snapshot',
    about: 'When snapshots are taken, how much log is kept beside them, and how they are sent.',
    type: 'SnapshotSettings',
    prefix: 'snapshot.',
    areOptional: true,
  },
  {
    title: 'stall',
    about: 'How long a part of the process may stall before a leader offers its leadership.',
    type: 'StallLimits',
    prefix: 'stall.',
    areOptional: true,
  },
  {
    title: 'propose, read and other calls that wait',
    about: 'Every call that waits accepts these.',
    type: 'WaitOptions',
  },
  {
    title: 'read',
    about: 'Reads also accept these.',
    type: 'ReadOptions',
  },
  {
    title: 'new TcpTransport',
    about: 'Connections between members.',
    type: 'TcpTransportOptions',
  },
  {
    title: 'KvMachine.create',
    about: 'A store of keys with history. All members of a cluster have the same settings.',
    type: 'KvSettings',
    areOptional: true,
  },
  {
    title: 'KvClient: set, update, delete',
    about: 'Conditions and details of a write.',
    type: 'WriteOptions',
  },
  {
    title: 'new Locks',
    about: 'Locks that the processes of a cluster share.',
    type: 'LocksOptions',
  },
  {
    title: 'Locks: acquire, run',
    about: 'How to wait for a lock.',
    type: 'AcquireOptions',
  },
  {
    title: 'Locks: lead',
    about: 'One process in charge.',
    type: 'LeadOptions',
  },
  {
    title: 'Locks: once',
    about: 'A job that runs once.',
    type: 'OnceOptions',
  },
  {
    title: 'Locks: evict',
    about: 'Takes a lock away from work that hangs.',
    type: 'EvictOptions',
  },
  {
    title: 'syncTables',
    about: 'Tables of one database that are kept up to date in another one.',
    type: 'SyncTablesOptions',
  },
  {
    title: 'syncTables: tables',
    about: 'A table with another name in the target, fewer columns or rows, or converted values.',
    type: 'TableOptions',
  },
];

/** The options of the other building blocks, by area. The page links to their doc comments. */
export const LINKED_OPTIONS: Readonly<Record<string, readonly string[]>> = {
  'Nodes, stores and keys': [
    'MemoryClusterOptions',
    'FileStorageOptions',
    'LevelStorageOptions',
    'VersionStoreOptions',
    'ConvertOptions',
    'KvMachineOptions',
    'KvClientOptions',
  ],
  Sites: [
    'VersionReceiverOptions',
    'SyncEngineOptions',
    'SyncPeer',
    'ConsistencyCheckerOptions',
    'RatelessSketchOptions',
    'PushStrategyOptions',
    'PullStrategyOptions',
    'StrategyOptions',
    'SyncTaskOptions',
    'SyncObserverOptions',
    'HttpCarrierOptions',
    'TransportCarrierOptions',
  ],
  Services: [
    'KeptLeaseOptions',
    'ServiceRegistryOptions',
    'NodeRegistration',
    'LoadBalancerOptions',
    'EjectionOptions',
    'CallOptions',
    'RetryOptions',
    'RetryBudgetOptions',
    'CircuitBreakerOptions',
    'RateLimitOptions',
    'ConcurrencyLimitOptions',
    'HealthCheckerOptions',
    'DegradedLimits',
    'PhiAccrualOptions',
    'FailureRecoveryOptions',
    'MemberCleanupOptions',
    'ManagedCacheOptions',
    'ResourcePoolOptions',
  ],
  Databases: [
    'SyncTwoWayOptions',
    'VerifyOptions',
    'CutOverOptions',
    'KvSinkOptions',
    'KvSourceOptions',
    'TableMapOptions',
    'ReadWriteRouterOptions',
    'DualWriterOptions',
    'RedisEventSinkOptions',
    'RedisEventSourceOptions',
  ],
};
