// A plan says everything about one run: the size of the cluster, its features, and what happens to
// it. A plan is plain JSON, so it can be shrunk, edited and kept.

/** What the application uses, how the members are configured, and which restores are tried. */
export const FEATURES = [
  'ttl',
  'locks',
  'jobs',
  'workers',
  'hand-written',
  'second-machine',
  'machine',
  'timers',
  'outbox',
  'index',
  'live-query',
  'slow-migration',
  'slow-steps',
  'slow-handlers',
  'long-timers',
  'rare-calls',
  'latency',
  'snapshots',
  'frequent-snapshots',
  'snapshot-parts',
  'small-window',
  'scrubbing',
  'quick-replace',
  'backups',
  'archive',
  'daily-backups',
  'long-retention',
  'point-in-time',
  'damaged-backup',
  'writes-after-restore',
  'preferred-leaders',
  'read-leases',
  'billing',
  'held-versions',
] as const;

const PLAIN = [''] as const;
const FILES = ['log', 'snapshot', 'vote'] as const;

/** What operators and users do, with the variants of each action. No action excuses an outage. */
export const ACTIONS = {
  release: ['edit', 'new-message', 'new-version', 'abandoned-version'],
  'held-release': ['rolled-back', 'activated'],
  'guest-machine': ['comes-back', 'removed'],
  'add-member': PLAIN,
  'remove-member': PLAIN,
  'replace-member': PLAIN,
  'transfer-to': PLAIN,
  'toggle-archive': PLAIN,
  purge: PLAIN,
  idle: PLAIN,
  burst: PLAIN,
  salvage: ['as-is', 'flipped-bit', 'missing-file', 'misplaced-sector'],
} as const;

/** What goes wrong, with the variants of each fault. Numbers are in ms. */
export const FAULTS = {
  crash: ['kill', 'power-cut', 'power-cut-at-rename'],
  restart: PLAIN,
  freeze: PLAIN,
  'stuck-machine': PLAIN,
  isolate: PLAIN,
  'cut-link': PLAIN,
  'lossy-network': PLAIN,
  'narrow-links': PLAIN,
  'congested-links': PLAIN,
  'false-arrivals': PLAIN,
  'slow-disk': [200, 400, 900],
  'very-slow-disk': [1200, 2500],
  'hung-disk': PLAIN,
  'low-disk': PLAIN,
  'full-disk': PLAIN,
  'filling-disk': PLAIN,
  'flip-running': [...FILES, 'end-of-log'],
  'flip-stopped': FILES,
  'delete-running': FILES,
  'delete-stopped': FILES,
  'read-error': FILES,
  'lost-write': PLAIN,
  'lost-disk': PLAIN,
  'roll-back-disks': ['with-backups', 'backups-off-at-first'],
  'clock-step': [-10_800_000, -120_000, -20_000, -300, 300, 20_000, 120_000, 10_800_000],
  'boot-clock': [-1_577_000_000_000, -10_800_000, -120_000, -20_000, 20_000, 10_800_000],
  'store-down': PLAIN,
  'store-hangs': PLAIN,
  'store-emptied': PLAIN,
} as const;

export const VARIANTS = { ...ACTIONS, ...FAULTS } as const;

/** `same` is the member of the event before. Only `any` and `all` can hit a worker. */
export const TARGETS = ['leader', 'follower', 'same', 'any', 'majority', 'all'] as const;

export type Feature = (typeof FEATURES)[number];
export type Action = keyof typeof ACTIONS;
export type Fault = keyof typeof FAULTS;
export type Kind = Action | Fault;
export type Target = (typeof TARGETS)[number];

export type PlannedEvent<K extends Kind = Kind> = {
  [Each in K]: {
    readonly kind: Each;
    readonly variant: (typeof VARIANTS)[Each][number];
    readonly target: Target;
    readonly atMs: number;
    readonly forMs: number;
    /** True: from `atMs` on, the event waits for an unusual line in any member's log output. */
    readonly waits: boolean;
    /** Decides the details of this event, so that removing one event changes no other. */
    readonly seed: number;
  };
}[K];

export interface Plan {
  readonly seed: number;
  readonly size: number;
  /**
   * `calm`: all faults end, and the cluster must recover without an operator.
   * `sick`: the run ends during the faults, and the healthy majority must have stayed available.
   */
  readonly ending: 'calm' | 'sick';
  readonly features: readonly Feature[];
  readonly events: readonly PlannedEvent[];
}

/** Only a profile that is chosen by name has these, so they change no other seed's plan. */
export const BY_PROFILE_ONLY: readonly (Feature | Kind)[] = [
  'replace-member',
  'very-slow-disk',
  'narrow-links',
  'congested-links',
  'false-arrivals',
  'preferred-leaders',
  'read-leases',
  'held-versions',
  'held-release',
  'guest-machine',
];

/** Tests and mutants rely on the plans of smaller seeds. A search begins far above this one. */
export const FIRST_FRESH_SEED = 1e9;
/** Only the seeds from there on draw these. */
export const FRESH_ONLY: readonly Feature[] = ['billing'];

/** The members that the feature `preferred-leaders` names. */
export const PREFERRED: readonly string[] = ['a', 'b'];

/** These kinds concern the whole cluster, and ignore their target. */
export const CLUSTER_WIDE: readonly Kind[] = [
  'release',
  'held-release',
  'guest-machine',
  'add-member',
  'toggle-archive',
  'idle',
  'lossy-network',
  'narrow-links',
  'roll-back-disks',
  'store-down',
  'store-hangs',
  'store-emptied',
];

/** These kinds ignore their duration. */
export const INSTANT: readonly Kind[] = [
  'add-member',
  'remove-member',
  'replace-member',
  'transfer-to',
  'purge',
  'burst',
  'salvage',
  'flip-running',
  'delete-running',
  'store-emptied',
];

/** These faults take away free space. */
export const LOW_SPACE: readonly Fault[] = ['low-disk', 'full-disk', 'filling-disk'];

const IMPLIED_BY: Partial<Record<Feature, readonly Feature[]>> = {
  machine: ['timers', 'outbox', 'index', 'live-query'],
  snapshots: ['frequent-snapshots', 'snapshot-parts'],
  backups: ['archive'],
};

export function hasFeature({ features }: Pick<Plan, 'features'>, feature: Feature): boolean {
  return features.some((each) => each === feature || IMPLIED_BY[feature]?.includes(each));
}
