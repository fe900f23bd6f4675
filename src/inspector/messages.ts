// The protocol between the handler and the page: one stream of server-sent events per process. The
// event names are the field names of `Messages`.

/** The protocol version. It rises when an older page would misread the messages. */
export const FORMAT = 1;

export type MemberRole = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

export interface Messages {
  /** The first message of each stream. */
  readonly hello: InspectorHello;
  readonly sample: MemberSample;
  readonly happened: Happened;
  /** Once a second, if the inspector was given a monitor, conflicts, alerts or machines. */
  readonly report: ProcessReport;
}

export interface InspectorHello {
  readonly format: number;
  /** The wall clock of the process. */
  readonly nowMs: number;
  /** The members that run in this process. */
  readonly members: readonly string[];
  /** The URLs of the other members' inspectors, by member id. */
  readonly pages: Readonly<Record<string, string>>;
  /** The names of the actions that the page may run on a member. */
  readonly actions: readonly string[];
  /** True if `keys.json`, `changes.json` and `locks.json` are served. */
  readonly hasKeys?: boolean;
  /** The last minutes of each member in this process, oldest first. */
  readonly history: Readonly<Record<string, readonly PackedPoint[]>>;
  readonly happened: readonly Happened[];
}

/** A member's own status, sent twice a second. */
export interface MemberSample {
  readonly member: string;
  readonly atMs: number;
  /** The name of the cluster. */
  readonly cluster: string;
  readonly isRunning: boolean;
  readonly role: MemberRole;
  readonly term: number;
  readonly leader?: string | undefined;
  /** Indexes in its log, as in a node's status. */
  readonly base: number;
  readonly last: number;
  readonly durable: number;
  readonly commit: number;
  readonly applied: number;
  readonly terms: readonly TermSpan[];
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** The shortest time without a leader after which a member campaigns. */
  readonly electionTimeoutMs: number;
  readonly uptimeMs: number;
  readonly snapshot?: { readonly index: number; readonly bytes: number } | undefined;
  readonly health: MemberHealth;
  /** The versions of machines that its code has, and the members for which they wait. */
  readonly waitingVersions?: readonly UpgradeSample[] | undefined;
  /** The other members as this one sees them; empty unless it leads. */
  readonly peers: readonly PeerSample[];
  /** The recent commit latency, in ms; undefined if nothing was committed. */
  readonly p50?: number | undefined;
  readonly p99?: number | undefined;
  /** On a follower: a recent sample of its leader, with a time on the follower's clock. */
  readonly relayed?: MemberSample | undefined;
}

export interface UpgradeSample {
  readonly machine: string;
  readonly version: number;
  readonly lacking: readonly string[];
  readonly isHeld?: true;
}

export interface TermSpan {
  readonly from: number;
  readonly term: number;
}

export interface MemberHealth {
  /** Empty when nothing is wrong with the member. */
  readonly reasons: readonly string[];
  readonly hasLeader: boolean;
  readonly canCommit: boolean;
  readonly votersHeard?: number | undefined;
  readonly faultTolerance?: number | undefined;
}

export interface PeerSample {
  readonly id: string;
  /** The last entry that is known to be durable on the peer; undefined while that is unknown. */
  readonly match?: number | undefined;
  readonly silentMs: number;
}

/** One data point of one member, for the charts. */
export interface HistoryPoint {
  readonly atMs: number;
  readonly role: MemberRole;
  readonly term: number;
  readonly last: number;
  readonly commit: number;
  readonly canCommit: boolean;
  readonly p50: number | undefined;
  readonly p99: number | undefined;
  /** On a leader: the largest known follower lag, in entries. Earlier releases do not send it. */
  readonly behind?: number | undefined;
}

/** The fields of a `HistoryPoint` in order, as numbers. The role is an index into `ROLES`. */
export type PackedPoint = readonly (number | null)[];

const ROLES: readonly MemberRole[] = ['follower', 'pre-candidate', 'candidate', 'leader'];

export function momentOf(sample: MemberSample): HistoryPoint {
  const { atMs, commit, health, last, p50, p99, peers, role, term } = sample;
  const matches = peers.flatMap(({ match }) => match ?? []);
  const isKnown = role === 'leader' && matches.length > 0;
  const behind = isKnown ? Math.max(0, last - Math.min(...matches)) : undefined;
  return { atMs, role, term, last, commit, canCommit: health.canCommit, p50, p99, behind };
}

export function packMoment(moment: HistoryPoint): PackedPoint {
  const {
    atMs,
    behind = null,
    canCommit,
    commit,
    last,
    p50 = null,
    p99 = null,
    role,
    term,
  } = moment;
  return [atMs, ROLES.indexOf(role), term, last, commit, Number(canCommit), p50, p99, behind];
}

export function unpackMoment(packed: PackedPoint): HistoryPoint {
  const [atMs, role, term, last, commit, canCommit, p50, p99, behind] = packed;
  return {
    atMs: atMs ?? 0,
    role: ROLES[role ?? 0] ?? 'follower',
    term: term ?? 0,
    last: last ?? 0,
    commit: commit ?? 0,
    canCommit: canCommit === 1,
    p50: p50 ?? undefined,
    p99: p99 ?? undefined,
    behind: behind ?? undefined,
  };
}

/** An event on a member, with its time. */
export type Happened = { readonly atMs: number; readonly member: string } & Occurrence;

export type Occurrence =
  | { readonly what: 'role'; readonly role: MemberRole; readonly term: number }
  | {
      readonly what: 'leader';
      readonly leader?: string | undefined;
      readonly term: number;
      readonly silentMs?: number | undefined;
    }
  | { readonly what: 'members'; readonly voters: readonly string[] }
  | { readonly what: 'snapshot'; readonly index: number }
  | { readonly what: 'stall'; readonly where: 'store' | 'apply' | 'loop'; readonly forMs: number }
  | { readonly what: 'divergence'; readonly isRepaired: boolean }
  | { readonly what: 'fault'; readonly code: string }
  | { readonly what: 'opened' }
  | { readonly what: 'closed' }
  | { readonly what: 'action'; readonly name: string; readonly isDone: boolean };

/** A process's report on machines, replication and alerts. Every list and string is bounded. */
export interface ProcessReport {
  /** Those that need attention come first. Undefined if there are none. */
  readonly sites?: TruncatedList<StreamSample> | undefined;
  readonly databases?: TruncatedList<StreamSample> | undefined;
  /** Checks and tasks, for the sites tab. Earlier releases neither send nor read them. */
  readonly cards?: TruncatedList<CardSample> | undefined;
  /** The open ones, the latest first. */
  readonly conflicts?: TruncatedList<ConflictSample> | undefined;
  readonly alerts?: AlertsSample | undefined;
  /** The custom machines. Earlier releases neither send nor read them. */
  readonly machines?: TruncatedList<MachineSample> | undefined;
  /** The devices of a hub. Earlier releases neither send nor read them. */
  readonly devices?: TruncatedList<DeviceSample> | undefined;
}

/** A device, as one member of its hub knows it. */
export interface DeviceSample {
  readonly site: string;
  /** The number of its changes that the hub holds as dead letters. */
  readonly held: number;
  /** The time since its last sync. Undefined if there was none. */
  readonly ageMs?: number | undefined;
}

/** Whether the page reads the data of defined machines through `/v1/`, or why it does not. */
export type MachineDataAccess = 'shown' | 'hidden';

/** A custom machine on one member. Unknown values are undefined. */
export interface MachineSample extends Pick<CardSample, 'level' | 'text' | 'todo'> {
  readonly name: string;
  readonly member: string;
  /** The active version, or 0. */
  readonly version: number;
  readonly bytes?: number | undefined;
  readonly pendingTimers?: number | undefined;
  /** The outcome of the last comparison, in words, and the time since then. */
  readonly compared: string;
  readonly comparedAgeMs?: number | undefined;
  /** Those with errors come first, and then those that have taken the most time. */
  readonly calls: TruncatedList<CallSample>;
}

export interface CallSample {
  readonly kind: string;
  readonly name: string;
  readonly calls: number;
  readonly errors?: number | undefined;
  readonly totalMs?: number | undefined;
  readonly longestMs?: number | undefined;
  readonly lastError?: string | undefined;
  readonly errorAgeMs?: number | undefined;
}

/** A list that may be truncated. */
export interface TruncatedList<T> {
  readonly shown: readonly T[];
  /** The number of items that were left out. */
  readonly more: number;
  /** Why the list could not be read. The items are then those from the previous read. */
  readonly error?: string | undefined;
}

/** One direction of replication with another site or a database. */
export interface StreamSample {
  readonly peer: string;
  readonly direction: 'push' | 'pull';
  readonly state: 'current' | 'syncing' | 'copying' | 'failing' | 'stopped' | 'paused';
  readonly reason?: string | undefined;
  readonly isStalled: boolean;
  /** The number of changes that are missing, and the age of the oldest one. */
  readonly lag?: number | undefined;
  readonly lagMs?: number | undefined;
  readonly records: number;
  readonly perSecond: number;
  /** From 0 to 1. */
  readonly done?: number | undefined;
  readonly etaMs?: number | undefined;
  readonly refused: number;
  /** The latest first. */
  readonly errors: readonly ErrorSample[];
}

/** A consistency check or a task, in the words that the page shows. */
export interface CardSample {
  readonly level: 'good' | 'warn' | 'bad' | 'unknown';
  readonly title: string;
  readonly text: string;
  readonly todo?: string | undefined;
  /** From 0 to 1. */
  readonly done?: number | undefined;
  readonly facts: readonly (readonly [name: string, text: string])[];
  /** The time since the check, or since the task changed its state. */
  readonly ageMs: number;
}

export interface ErrorSample {
  readonly atMs: number;
  /** The record that failed; empty if the whole attempt did. */
  readonly record: string;
  readonly message: string;
}

/** An open conflict. The values are strings that show only the fields that differ. */
export interface ConflictSample {
  readonly key: string;
  readonly openForMs: number;
  /** Undefined if the common ancestor is not known here. */
  readonly base?: string | undefined;
  readonly here: string;
  readonly there: string;
  /** The site that sent the other side. */
  readonly site: string;
}

export interface AlertsSample {
  readonly active: TruncatedList<AlertSample>;
  /** The resolved alerts, latest first. */
  readonly recent: TruncatedList<AlertSample>;
  readonly rules: TruncatedList<RuleSample>;
}

export interface RuleText {
  readonly name: string;
  readonly metric: string;
  readonly when: string;
  readonly threshold: number;
  readonly severity: 'info' | 'warning' | 'critical';
  readonly advice: string;
}

export interface ReadingSample {
  /** The subject, such as a member or a site. */
  readonly of?: string | undefined;
  readonly value?: number | undefined;
}

export interface AlertSample extends RuleText, ReadingSample {
  /** When it fired or, if it has resolved, when it resolved. */
  readonly atMs: number;
  /** For how long it has been active, or was. */
  readonly forMs: number;
}

export interface RuleSample extends RuleText {
  readonly readings: TruncatedList<ReadingSample>;
}

/** The response to `keys.json`, whose parameters select one of three views. */
export type KeysView = NamespacesView | NamespaceView | KeyHistoryView;

/** One page of a list. If more items follow, `next` is the parameter `after` for their page. */
export interface ListPage<T> {
  /** The revision that the member had applied. A history from `/v1/` has none. */
  readonly revision?: number;
  readonly items: readonly T[];
  readonly next?: string | undefined;
}

export interface NamespacesView extends ListPage<{ readonly name: string; readonly keys: number }> {
  readonly view: 'namespaces';
}

export interface NamespaceView extends ListPage<VersionSample> {
  readonly view: 'keys';
  readonly showsValues: boolean;
}

/** The versions of a key, the latest first, and the two that are compared. */
export interface KeyHistoryView extends ListPage<VersionSample> {
  readonly view: 'key';
  readonly showsValues: boolean;
  readonly from?: VersionSample | undefined;
  readonly to?: VersionSample | undefined;
}

export interface VersionSample {
  readonly key: string;
  readonly version: number;
  readonly revision: number;
  readonly kind: string;
  readonly atMs: number;
  /** The deadline and the lease of a temporary version. */
  readonly expiresAt?: number | undefined;
  readonly lease?: number | undefined;
  readonly by: string;
  readonly reason: string;
  readonly type: string;
  /** Undefined for a deletion. */
  readonly bytes?: number | undefined;
  /** The beginning of the value. Undefined if values are hidden, or if it is not text. */
  readonly text?: string | undefined;
  /** True if the value is longer than `text`. */
  readonly isTruncated?: boolean | undefined;
}

/** The response to `locks.json`. */
export interface LocksView extends ListPage<LockSample> {
  readonly view: 'locks';
}

export interface LockSample {
  readonly name: string;
  readonly permits: number;
  readonly holders: TruncatedList<ClaimSample>;
  readonly waiters: TruncatedList<ClaimSample>;
}

export interface ClaimSample {
  readonly about: string;
  readonly lease: number;
  /** The fencing token of a holder. */
  readonly token?: number | undefined;
  readonly isEvicted?: boolean | undefined;
}

/** The response to `jobs.json`. */
export interface JobsView extends ListPage<JobSample> {
  readonly view: 'jobs';
  readonly showsValues: boolean;
}

/** The fields of a `JobStatus` that the page shows. */
export interface JobSample {
  readonly name: string;
  readonly schedule: string | number;
  readonly timeZone?: string | undefined;
  readonly runningIn?: string | undefined;
  readonly lastRun?: RunSample | undefined;
  readonly nextAt?: number | undefined;
  readonly isOverdue: boolean;
}

export interface RunSample {
  readonly dueAt: number;
  readonly result: string;
  readonly durationMs?: number | undefined;
  readonly attempts?: number | undefined;
  readonly process?: string | undefined;
  /** Undefined if values are hidden. */
  readonly error?: string | undefined;
}

/** One transaction, as far as it has written keys with a prefix. */
export interface RecentChange {
  /** A member of 0.6.0 leaves it out. */
  readonly namespace?: string;
  readonly revision: number;
  readonly undoRevision: number;
  readonly createdAt: number;
  readonly createdBy: string;
  readonly reason?: string | undefined;
  readonly written: number;
  readonly deleted: number;
  /** The first few. */
  readonly keys: readonly string[];
  /** Other changes in this namespace have the same revision, and are undone with this one. */
  readonly sharesRevision?: true;
}

/** The latest change comes first. */
export interface RecentChanges {
  readonly changes: readonly RecentChange[];
  /** The `revision` for the following page. */
  readonly next?: number | undefined;
  /** Changes up to this revision are no longer stored. */
  readonly compactedRevision?: number | undefined;
}
