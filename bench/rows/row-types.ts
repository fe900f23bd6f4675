// The messages between the bench and the process that measures a row.

export type Codec = 'raw' | 'msgpackr';

/**
 * Where commands are sent: to the leader, to a follower that forwards them, or to no cluster at
 * all. `naive` is the least that could answer: a promise for each command, resolved in batches.
 */
export type Target = 'leader' | 'follower' | 'naive';

/**
 * What clients do: propose, or read with one of the consistencies. `stale` is at most half a second
 * old.
 */
export type Action = 'propose' | 'linearizable' | 'lease' | 'stale' | 'local';

/** How often snapshots are taken, and how large the state is. */
export interface SnapshotLoad {
  readonly everyEntries: number | 'never';
  readonly stateBytes: number;
}

/** Each of `inFlight` clients acts again as soon as it has its answer. */
export interface ClosedSpec {
  readonly kind: 'closed';
  readonly target: Target;
  readonly codec: Codec;
  readonly action: Action;
  readonly inFlight: number;
  /** Default: the node's defaults, with an empty state. */
  readonly snapshots?: SnapshotLoad;
  /** In processor time. */
  readonly warmMs: number;
  readonly windowMs: number;
}

/** Commands arrive at a fixed rate, whatever becomes of earlier ones. */
export interface OpenSpec {
  readonly kind: 'open';
  readonly target: Target;
  readonly codec: Codec;
  readonly action: Action;
  readonly perSecond: number;
  /** In processor time. */
  readonly warmMs: number;
  /** In real time. */
  readonly windowMs: number;
}

export interface LoadResult {
  readonly perSecond: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  readonly maxMs: number;
  /**
   * The processor time of the whole process for each command. On a busy machine it says more than
   * the rate.
   */
  readonly cpuUs: number;
  /** The share of the measured time in which the main thread collected garbage. */
  readonly gcShare: number;
  readonly heapMb: number;
  /** The number of commands that failed. In a closed loop there are none, or the row fails. */
  readonly refused: number;
}

/** LevelStorage, a plain file, or LevelDB with a key for each entry, in one of two ways. */
export type LogWay = 'segments' | 'store' | 'file' | 'batch' | 'chained';

export interface StoreSpec {
  readonly kind: 'store';
  /** The number of entries in one write. */
  readonly batch: number;
  /** For all logs together. */
  readonly warmMs: number;
  readonly windowMs: number;
}

export interface LogResult {
  /** The rate of writes that little else has delayed: the tenth percentile. */
  readonly perSecond: number;
  readonly p10Ms: number;
  readonly p50Ms: number;
  readonly p99Ms: number;
  /** The processor time of the whole process for each entry. */
  readonly cpuUs: number;
  /**
   * The entries that are read again each second, in their order; 0 for a log without separate
   * entries.
   */
  readonly readPerSecond: number;
}

export type StoreResult = Readonly<Record<LogWay, LogResult>>;

export type SyncSystem = 'coxswain' | 'pouchdb';
export type SyncMedium = 'memory' | 'disk';

export interface SyncSpec {
  readonly kind: 'sync';
  readonly system: SyncSystem;
  readonly medium: SyncMedium;
  readonly keys: number;
  /** The keys of a copy that is made before, and not measured. */
  readonly warmKeys: number;
  /** How many keys change while the two databases are connected. */
  readonly changes: number;
  /** How many changes are made one by one, and how often one asks although nothing is new. */
  readonly rounds: number;
}

/** For each key, change or question. */
export interface SyncCost {
  readonly ms: number;
  /** The processor time of both databases. */
  readonly cpuUs: number;
  /** What goes from one to the other and back. 0 if they do not send bytes. */
  readonly bytes: number;
}

export interface SyncResult {
  /** Writing the keys to the first database. */
  readonly sets: SyncCost;
  readonly copy: SyncCost;
  /** Many changes, from writing them until the second database has them. */
  readonly tail: SyncCost;
  /** For each change that was written before. Writing it is not counted. */
  readonly backlog: SyncCost;
  /** One change, in the same way. */
  readonly single: SyncCost;
  readonly nothing: SyncCost;
  /** How many writes it took to find out that nothing is new. */
  readonly writesInVain: number;
}

export type Layout = 'star' | 'ring' | 'mesh';
/** `push` also pulls, but seldom. `pull` only pulls, by interval. Neither holds a question open. */
export type LayoutStrategies = 'default' | 'push' | 'pull';

export interface LayoutSpec {
  readonly kind: 'layout';
  readonly medium: SyncMedium;
  readonly layout: Layout;
  readonly sites: number;
  readonly strategies: LayoutStrategies;
  /** The writes that are made first, and not measured. */
  readonly warmWrites: number;
  /** The writes of all sites together. */
  readonly writes: number;
  /** How many changes are made one by one. */
  readonly singles: number;
  readonly idleMs: number;
}

export interface ConflictsSpec {
  readonly kind: 'conflicts';
  readonly keys: number;
  readonly warmKeys: number;
  /** The fields of each object, of about 10 bytes each. */
  readonly fields: number;
  /** How often one of the two sites writes each object while they are apart. */
  readonly versions: number;
}

export interface ConflictsResult {
  readonly cpuMs: number;
  readonly longestTurnMs: number;
}

export interface FieldVersionsSpec {
  readonly kind: 'fieldVersions';
  readonly resolver: 'default' | 'lastWriterWins';
  readonly keys: number;
  readonly fields: number;
  /** How often each object is changed and pulled, after half as many passes that warm up. */
  readonly passes: number;
}

export interface MirrorRestartSpec {
  readonly kind: 'mirrorRestart';
  readonly keys: number;
}

export interface EditsSpec {
  readonly kind: 'edits';
  readonly objects: number;
  /** In each round, each of three sites changes a field of its own in every object. */
  readonly rounds: number;
}

export interface EditsResult {
  /** For each edit, all sites together. */
  readonly cpuUs: number;
  readonly bytes: number;
  /** The share of the edits that are in the objects at the end. */
  readonly kept: number;
}

export interface LayoutResult {
  /** How often a write travels from one site to another. */
  readonly sent: number;
  /** For each write, all sites together. */
  readonly bytes: number;
  readonly cpuUs: number;
  /** The median time until all sites have one change. */
  readonly singleMs: number;
  /** How often the engines wrote while nobody else did. */
  readonly idleWrites: number;
}

export interface RegistrySpec {
  readonly kind: 'registry';
  readonly nodes: number;
  /** The clients that follow a service. */
  readonly views: number;
  readonly windowMs: number;
}

export interface RegistryResult {
  /**
   * While all nodes renew their leases: the processor time of the whole process, divided by its
   * three members.
   */
  readonly coreShare: number;
  readonly lastMs: number;
}

export interface MonitorSpec {
  readonly kind: 'monitor';
  readonly inFlight: number;
  readonly warmMs: number;
  readonly windowMs: number;
  /** How often monitoring is switched on and off. */
  readonly pairs: number;
}

/** The processor time of the whole process for each write, window by window. */
export interface MonitorResult {
  /** One more than those with monitoring: before each of them, and after the last one. */
  readonly offUs: readonly number[];
  readonly onUs: readonly number[];
}

export interface ReconcileCase {
  /** `lost`: one site lacks the keys. `changed`: it has older versions of them. */
  readonly damage: 'lost' | 'changed';
  readonly differences: number;
  /** How many checks are measured, each with other keys. */
  readonly checks: number;
}

export interface ReconcileSpec {
  readonly kind: 'reconcile';
  readonly keys: number;
  /** In ascending order of their differences. */
  readonly cases: readonly ReconcileCase[];
  /** Chooses the keys that differ. */
  readonly seed: number;
  /** The path of a checkout of negentropy. */
  readonly negentropy: string | undefined;
}

/** What it costs two sites to find their differences. */
export interface ReconcileCost {
  /** Without the headers. */
  readonly bytes: number;
  readonly headerBytes: number;
  readonly roundTrips: number;
  /** The processor time of both sites. */
  readonly cpuMs: number;
  readonly ms: number;
}

/** For each case, the costs of its checks. */
export interface ReconcileResult {
  readonly coxswain: readonly (readonly ReconcileCost[])[];
  /** Empty without negentropy. */
  readonly negentropy: readonly (readonly ReconcileCost[])[];
}

export interface SketchTaxSpec {
  readonly kind: 'sketch-tax';
  readonly medium: SyncMedium;
  readonly keys: number;
  /** How many keys are written for each sample. */
  readonly writes: number;
  readonly samples: number;
}

/** The processor time of both sites for each write, sample by sample. */
export interface SketchTaxResult {
  /** To make the write and replicate it. */
  readonly writeUs: readonly number[];
  /** To bring it into the sketches. */
  readonly sketchUs: readonly number[];
}

export interface KeyStateSpec {
  readonly kind: 'key-state';
  readonly keys: number;
}

export interface KeyStateResult {
  /** The memory for the first and for a later version of a key, without its name and content. */
  readonly firstBytes: number;
  readonly laterBytes: number;
  readonly snapshotMb: number;
  readonly snapshotCpuMs: number;
  readonly snapshotBlockMs: number;
  readonly restoreCpuMs: number;
  readonly restoreBlockMs: number;
}

export type RowSpec =
  | RegistrySpec
  | ClosedSpec
  | OpenSpec
  | KeyStateSpec
  | ConflictsSpec
  | FieldVersionsSpec
  | MirrorRestartSpec
  | EditsSpec
  | LayoutSpec
  | MonitorSpec
  | ReconcileSpec
  | SketchTaxSpec
  | StoreSpec
  | SyncSpec;

export interface RowResults {
  readonly registry: RegistryResult;
  readonly closed: LoadResult;
  readonly open: LoadResult;
  readonly 'key-state': KeyStateResult;
  readonly conflicts: ConflictsResult;
  readonly fieldVersions: { readonly cpuUs: number };
  readonly mirrorRestart: ConflictsResult;
  readonly edits: EditsResult;
  readonly layout: LayoutResult;
  readonly monitor: MonitorResult;
  readonly reconcile: ReconcileResult;
  readonly 'sketch-tax': SketchTaxResult;
  readonly store: StoreResult;
  readonly sync: SyncResult;
}

/** The error of a row whose leader was not the same all the time. */
export const LEADER_CHANGED = 'the leader has changed';

export type RowReply = { readonly result: object } | { readonly error: string };
