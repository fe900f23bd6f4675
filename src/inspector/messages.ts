// What the handler sends to the page: one stream of server-sent events for each process. The names
// of the events are those of the fields in `Messages`.

/** Rises when a page of an earlier version would misread what is sent. */
export const FORMAT = 1;

export type MemberRole = 'follower' | 'pre-candidate' | 'candidate' | 'leader';

export interface Messages {
  /** The first message of each stream. */
  readonly hello: Hello;
  readonly sample: MemberSample;
  readonly happened: Happened;
  /** Once a second, if the inspector was given a monitor, conflicts or alerts. */
  readonly report: Report;
}

export interface Hello {
  readonly format: number;
  /** The wall clock of the process. */
  readonly nowMs: number;
  /** The members that run in this process. */
  readonly members: readonly string[];
  /** Where the inspectors of other members are, by member id. */
  readonly pages: Readonly<Record<string, string>>;
  /** The names of what the page may do to a member. */
  readonly actions: readonly string[];
  /** The last minutes of each member in this process, oldest first. */
  readonly history: Readonly<Record<string, readonly PackedMoment[]>>;
  readonly happened: readonly Happened[];
}

/** What a member says about itself, twice a second. */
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
  readonly terms: readonly TermRun[];
  readonly voters: readonly string[];
  readonly learners: readonly string[];
  /** The shortest time without a leader after which a member campaigns. */
  readonly electionTimeoutMs: number;
  readonly uptimeMs: number;
  readonly snapshot?: { readonly index: number; readonly bytes: number } | undefined;
  readonly health: MemberHealth;
  /** The other members as this one sees them; empty unless it leads. */
  readonly peers: readonly PeerSample[];
  /** Time to commit in the last seconds, in ms; undefined if nothing was committed. */
  readonly p50?: number | undefined;
  readonly p99?: number | undefined;
}

export interface TermRun {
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
  /** The last entry that is known to be durable there; undefined while that is unknown. */
  readonly match?: number | undefined;
  readonly silentMs: number;
}

/** One moment of one member, as the charts need it. */
export interface Moment {
  readonly atMs: number;
  readonly role: MemberRole;
  readonly term: number;
  readonly last: number;
  readonly commit: number;
  readonly canCommit: boolean;
  readonly p50: number | undefined;
  readonly p99: number | undefined;
  /** Of a leader: the most entries that a follower is known to lack. Earlier releases send none. */
  readonly behind?: number | undefined;
}

/** The fields of a `Moment` in their order, as numbers. The role is an index in `ROLES`. */
export type PackedMoment = readonly (number | null)[];

const ROLES: readonly MemberRole[] = ['follower', 'pre-candidate', 'candidate', 'leader'];

export function momentOf(sample: MemberSample): Moment {
  const { atMs, commit, health, last, p50, p99, peers, role, term } = sample;
  const matches = peers.flatMap(({ match }) => match ?? []);
  const isKnown = role === 'leader' && matches.length > 0;
  const behind = isKnown ? Math.max(0, last - Math.min(...matches)) : undefined;
  return { atMs, role, term, last, commit, canCommit: health.canCommit, p50, p99, behind };
}

export function packMoment(moment: Moment): PackedMoment {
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

export function unpackMoment(packed: PackedMoment): Moment {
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

/** Something that happened on a member. */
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

/** What a process knows beside its own members. Every list and every text in it is bounded. */
export interface Report {
  /** Those that need attention come first. Undefined if there are none. */
  readonly sites?: Part<StreamSample> | undefined;
  readonly databases?: Part<StreamSample> | undefined;
  /** Checks and tasks, for the tab of the sites. Earlier releases send none, and ignore them. */
  readonly cards?: Part<CardSample> | undefined;
  /** The open ones, the latest first. */
  readonly conflicts?: Part<ConflictSample> | undefined;
  readonly alerts?: AlertsSample | undefined;
}

/** The beginning of a list. */
export interface Part<T> {
  readonly shown: readonly T[];
  /** The number of items that were left out. */
  readonly more: number;
  /** Why the list could not be read; then it is what was read before. */
  readonly error?: string | undefined;
}

/** What comes from another site or goes to it, or to a database. */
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

/** An open conflict. The values are texts, of which only the fields are left that differ. */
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
  readonly active: Part<AlertSample>;
  /** Those that have ended, the latest first. */
  readonly recent: Part<AlertSample>;
  readonly rules: Part<RuleSample>;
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
  /** What it is about, such as a member or a site. */
  readonly of?: string | undefined;
  readonly value?: number | undefined;
}

export interface AlertSample extends RuleText, ReadingSample {
  /** When it fired, or, if it is over, when it ended. */
  readonly atMs: number;
  /** For how long it has been active, or was. */
  readonly forMs: number;
}

export interface RuleSample extends RuleText {
  readonly readings: Part<ReadingSample>;
}
