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

/** The tables, by the area under which the page lists them. */
export const OPTIONS_TABLES: Readonly<Record<string, readonly OptionsTable[]>> = {
  'Main API': [
    {
      title: 'openCluster',
      about: 'A whole member in one call. Most options can also ' + 'be [variables](#variables).',
      type: 'ClusterOptions',
    },
    {
      title: 'openCluster: backups',
      about: 'Scheduled backups, and the log archive.',
      type: 'ClusterBackups',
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
    { title: 'cluster.consume', about: 'A consumer of outbox messages.', type: 'ConsumeOptions' },
    { title: 'cluster.transaction', about: 'A transaction on keys.', type: 'TransactionOptions' },
    {
      title: 'cluster.live',
      about:
        'A namespace in memory. It also takes [`schema` or `schemas`](../guide/kv.md#schemas).',
      type: 'LiveOptions',
    },
    { title: 'LargeMap: range', about: 'Reads rows by key, or by an index.', type: 'RangeOptions' },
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
      title: 'createTestCluster',
      about: 'Members and workers in memory.',
      type: 'TestClusterOptions',
    },
    {
      title: 'simulateCluster',
      about: 'A cluster under random faults.',
      type: 'ClusterSimulationOptions',
    },
  ],
  'Nodes and stores': [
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
      about:
        'How long a part of the process may stall before a leader offers its leadership. ' +
        'Up to 20 slow turns of the event loop do not count against a write or an entry.',
      type: 'StallLimits',
      prefix: 'stall.',
      areOptional: true,
    },
    {
      title: 'createMemoryCluster',
      about:
        'A whole cluster in one process. It also accepts the options of `RaftNode.open` that fit.',
      type: 'MemoryClusterOptions',
    },
    {
      title: 'new TcpTransport',
      about: 'Connections between members.',
      type: 'TcpTransportOptions',
    },
    {
      title: 'FileStorage.open',
      about: "A member's data directory on disk.",
      type: 'FileStorageOptions',
    },
    {
      title: 'LevelStorage.open',
      about: "A member's data directory on disk, with its log in LevelDB.",
      type: 'LevelStorageOptions',
    },
    {
      title: 'FileVersionStore.open, LevelVersionStore.open',
      about:
        'Keys with versions for one process. They also accept `limits` and `requestTimeoutMs` of ' +
        '`RaftNode.open`, and the options of the storage.',
      type: 'VersionStoreOptions',
    },
    {
      title: 'convert',
      about: 'Moves a data directory from `LevelStorage` to `FileStorage`.',
      type: 'ConvertOptions',
    },
    {
      title: 'KvMachine.create: second argument',
      about: 'Options of one member, which are not replicated.',
      type: 'KvMachineOptions',
    },
    {
      title: 'new KvClient',
      about: 'Reads and writes the keys of one namespace.',
      type: 'KvClientOptions',
    },
  ],
  Operations: [
    {
      title: 'scheduleBackups',
      about: 'Scheduled backups of a bare node.',
      type: 'BackupScheduleOptions',
    },
    {
      title: 'recover',
      about: 'Creates a new cluster from a backup or a data directory.',
      type: 'RecoverOptions',
    },
    {
      title: 'createInspector',
      about: 'An inspector that you mount yourself.',
      type: 'InspectorOptions',
    },
    {
      title: 'new AlertManager',
      about: 'Checks rules, and reports alerts.',
      type: 'AlertManagerOptions',
    },
  ],
  Sites: [
    {
      title: 'new VersionReceiver',
      about: 'Receives versions from other sites. It also accepts the options of `KvClient`.',
      type: 'VersionReceiverOptions',
    },
    {
      title: 'new SyncEngine',
      about: 'Replicates the keys of a site with other sites.',
      type: 'SyncEngineOptions',
    },
    {
      title: 'SyncEngine: peers, addPeer',
      about: 'Another site.',
      type: 'SyncPeer',
    },
    {
      title: 'new ConsistencyChecker',
      about: 'Compares the keys of a site with those of its peers, and repairs them.',
      type: 'ConsistencyCheckerOptions',
    },
    {
      title: 'new RatelessSketch',
      about: 'A sketch of a set, from which somebody with a similar set finds the differences.',
      type: 'RatelessSketchOptions',
    },
    {
      title: 'new PushStrategy',
      about: 'When changes are sent to a peer. It also accepts the shared options below.',
      type: 'PushStrategyOptions',
    },
    {
      title: 'new PullStrategy',
      about: 'When a peer is asked for changes. It also accepts the shared options below.',
      type: 'PullStrategyOptions',
    },
    {
      title: 'PushStrategy and PullStrategy',
      about: 'Both strategies accept these shared options.',
      type: 'StrategyOptions',
    },
    {
      title: 'engine.tasks.start',
      about: 'One exchange with a peer. It also accepts the shared options of both strategies.',
      type: 'SyncTaskOptions',
    },
    {
      title: 'new SyncObserver',
      about: 'A copy that only reads.',
      type: 'SyncObserverOptions',
    },
    {
      title: 'new HttpCarrier',
      about: 'Connects sites by HTTP.',
      type: 'HttpCarrierOptions',
    },
    {
      title: 'new TransportCarrier',
      about: 'Connects sites whose members reach each other, over a `TcpTransport`.',
      type: 'TransportCarrierOptions',
    },
  ],
  Services: [
    {
      title: 'KeptLease.grant',
      about: 'A lease that renews itself.',
      type: 'KeptLeaseOptions',
    },
    {
      title: 'new ServiceRegistry',
      about: 'Says which copies of a service run, and where.',
      type: 'ServiceRegistryOptions',
    },
    {
      title: 'ServiceRegistry: register',
      about: 'What a node says of itself. All but `service` and `id` can change later.',
      type: 'NodeRegistration',
    },
    {
      title: 'new LoadBalancer',
      about: 'Chooses a node of a service for each call.',
      type: 'LoadBalancerOptions',
    },
    {
      title: 'LoadBalancer: ejection',
      about: 'When a node that fails calls gets none for a while.',
      type: 'EjectionOptions',
      prefix: 'ejection.',
    },
    {
      title: 'LoadBalancer: run',
      about: 'One call, on as many nodes as it takes.',
      type: 'CallOptions',
    },
    {
      title: 'retry',
      about: 'Retries calls that failed.',
      type: 'RetryOptions',
    },
    {
      title: 'new RetryBudget',
      about: 'Limits the retries of several policies together.',
      type: 'RetryBudgetOptions',
    },
    {
      title: 'circuitBreaker',
      about: 'Refuses calls to a service while most of them fail.',
      type: 'CircuitBreakerOptions',
    },
    {
      title: 'rateLimit',
      about: 'Limits the calls a second.',
      type: 'RateLimitOptions',
    },
    {
      title: 'concurrencyLimit',
      about: 'Limits the calls under way at once.',
      type: 'ConcurrencyLimitOptions',
    },
    {
      title: 'new HealthChecker',
      about: 'Asks the nodes of a service regularly how they are.',
      type: 'HealthCheckerOptions',
    },
    {
      title: 'degraded',
      about: 'When a node that answers is degraded: an option of `HealthChecker`.',
      type: 'DegradedLimits',
      prefix: 'degraded.',
    },
    {
      title: 'new PhiAccrualDetector',
      about: 'Finds out from heartbeats which nodes have failed.',
      type: 'PhiAccrualOptions',
    },
    {
      title: 'new FailureRecovery',
      about: 'Brings failed nodes back.',
      type: 'FailureRecoveryOptions',
    },
    {
      title: 'new MemberCleanup',
      about: 'Removes voters that are gone for good.',
      type: 'MemberCleanupOptions',
    },
    {
      title: 'ManagedCache.create',
      about: 'Keeps values that take long to get.',
      type: 'ManagedCacheOptions',
    },
    {
      title: 'ResourcePool.create',
      about: 'Shares things that take long to create, such as connections.',
      type: 'ResourcePoolOptions',
    },
  ],
  Databases: [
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
    {
      title: 'syncTwoWay',
      about:
        'Tables that two PostgreSQL databases write. It also takes some options of `syncTables`.',
      type: 'SyncTwoWayOptions',
    },
    {
      title: 'sync.verify',
      about: 'Compares the target with the source, and names the rows that differ.',
      type: 'VerifyOptions',
    },
    {
      title: 'sync.cutOver',
      about: 'Makes sure that the application can move to the target.',
      type: 'CutOverOptions',
    },
    {
      title: 'clearCutOver',
      about: 'Lets streams write to a target again after a cutover.',
      type: 'ClearCutOverOptions',
    },
    {
      title: 'sourceReaders',
      about: 'Lists the streams that read a database, and removes their triggers.',
      type: 'SourceReadersOptions',
    },
    {
      title: 'new KvSink',
      about: 'Writes the rows of tables into replicated keys. Pass it to `syncTables` as `to`.',
      type: 'KvSinkOptions',
    },
    {
      title: 'new KvSource',
      about: 'Follows replicated keys as rows of tables. Pass it to `syncTables` as `from`.',
      type: 'KvSourceOptions',
    },
    {
      title: 'tableMap',
      about: 'Which keys the rows of a table have, and how their values are written.',
      type: 'TableMapOptions',
    },
    {
      title: 'new ReadWriteRouter',
      about:
        'Reads from the standbys of a PostgreSQL server that still see the writes before them.',
      type: 'ReadWriteRouterOptions',
    },
    {
      title: 'new DualWriter',
      about: 'Replaces a database while the application goes on writing.',
      type: 'DualWriterOptions',
    },
    {
      title: 'new RedisEventSink',
      about: 'Sends changed rows to a stream of Redis. Pass it to `syncTables` as `to`.',
      type: 'RedisEventSinkOptions',
    },
    {
      title: 'new RedisEventSource',
      about: 'Reads changed rows from that stream.',
      type: 'RedisEventSourceOptions',
    },
  ],
};
