// Draws the plan of a seed. If every run had all features and faults, they would suppress each
// other: a frequent restart hides what only a long-running member does wrong. So each seed first
// switches on a random subset, and then draws events from that subset (Groce et al., "Swarm
// Testing", 2012). A profile narrows the choice, so that rare combinations in one area come sooner.
import { Random } from '../../../../src/testkit/simulator/plan/random.ts';
import { drawGrayPlan } from './gray-plan.ts';
import {
  BY_PROFILE_ONLY,
  FEATURES,
  type Feature,
  FIRST_FRESH_SEED,
  FRESH_ONLY,
  type Kind,
  LOW_SPACE,
  type Plan,
  type PlannedEvent,
  TARGETS,
  type Target,
  VARIANTS,
} from './plan.ts';

type Range = readonly [least: number, most: number];

interface Choices {
  readonly sizes: readonly number[];
  readonly always: readonly Feature[];
  /** Each of these features is on in half of the plans. */
  readonly often: readonly Feature[];
  /** The probability of each other feature. */
  readonly otherShare: number;
  /** Each plan has one event from each of these groups, in this order. */
  readonly required: readonly (readonly Kind[])[];
  /** A fault that all members have from the start. */
  readonly background?: { readonly kind: Kind; readonly forMs: number };
  /** Events have one of these variants, if their kind has any of them. */
  readonly variants: readonly string[];
  readonly kinds: readonly Kind[];
  readonly kindCount: Range;
  readonly eventCount: Range;
  readonly targets: readonly Target[];
  readonly durationsMs: readonly number[];
  /** Most events begin within this time. */
  readonly stormMs: number;
}

const SHORT: Choices = {
  sizes: [1, 3, 3, 3, 3, 3, 3, 5],
  always: [],
  often: [],
  otherShare: 0.2,
  required: [],
  variants: [],
  // Another kind here would change the plan of every seed.
  kinds: (Object.keys(VARIANTS) as Kind[]).filter((kind) => !BY_PROFILE_ONLY.includes(kind)),
  kindCount: [2, 3],
  eventCount: [2, 6],
  targets: [...TARGETS, 'leader', 'follower', 'same'],
  durationsMs: [100, 1000, 3000, 8000, 20_000, 20_000, 50_000],
  stormMs: 20_000,
};
const NARROW: Choices = { ...SHORT, sizes: [3], otherShare: 0.04, eventCount: [3, 6] };

const CHOICES = {
  short: SHORT,
  long: { ...SHORT, otherShare: 0.5, kindCount: [5, 14], eventCount: [10, 24], stormMs: 50_000 },
  damage: {
    ...NARROW,
    often: ['frequent-snapshots', 'snapshot-parts', 'scrubbing', 'quick-replace', 'rare-calls'],
    kinds: [
      'flip-running',
      'flip-stopped',
      'delete-running',
      'delete-stopped',
      'read-error',
      'lost-write',
      'lost-disk',
      'crash',
      'add-member',
      'salvage',
    ],
  },
  snapshots: {
    ...NARROW,
    always: ['snapshots'],
    often: ['snapshot-parts', 'scrubbing', 'quick-replace', 'rare-calls'],
    required: [['flip-running', 'delete-running', 'read-error']],
    variants: ['snapshot'],
    kinds: ['flip-stopped', 'lost-disk', 'crash', 'salvage'],
    eventCount: [1, 3],
  },
  members: {
    ...NARROW,
    often: ['quick-replace'],
    required: [
      ['add-member', 'remove-member', 'transfer-to'],
      ['flip-stopped', 'delete-stopped', 'lost-write', 'lost-disk'],
    ],
    kinds: ['add-member', 'remove-member', 'hung-disk', 'clock-step', 'isolate', 'crash', 'purge'],
    eventCount: [0, 2],
    targets: ['leader', 'follower', 'same'],
  },
  disks: {
    ...NARROW,
    often: ['locks', 'frequent-snapshots'],
    required: [LOW_SPACE],
    eventCount: [0, 2],
    targets: ['leader', 'follower', 'majority', 'majority', 'all'],
    kinds: [
      'slow-disk',
      'hung-disk',
      'low-disk',
      'full-disk',
      'filling-disk',
      'crash',
      'remove-member',
      'purge',
    ],
  },
  releases: {
    ...NARROW,
    always: ['second-machine', 'slow-handlers', 'slow-migration'],
    often: ['outbox', 'quick-replace'],
    required: [['release'], ['flip-stopped', 'lost-disk', 'crash']],
    variants: ['new-version', 'new-message', 'abandoned-version'],
    kinds: ['flip-stopped', 'lost-disk', 'crash', 'isolate', 'transfer-to'],
    eventCount: [0, 2],
    durationsMs: [1000, 3000, 20_000],
  },
  clocks: {
    ...NARROW,
    always: ['timers'],
    often: ['long-timers', 'rare-calls', 'ttl'],
    // A new leader has to estimate a time in which no entry was logged.
    required: [
      ['idle', 'crash', 'restart'],
      ['clock-step', 'boot-clock'],
    ],
    kinds: ['clock-step', 'boot-clock', 'transfer-to', 'restart'],
    eventCount: [0, 2],
    targets: ['follower', 'follower', 'same', 'majority', 'majority', 'all'],
    durationsMs: [1000, 3000, 20_000, 20_000],
  },
  backups: {
    ...NARROW,
    sizes: [1, 1, 3],
    always: ['archive', 'machine'],
    often: ['daily-backups', 'point-in-time', 'damaged-backup', 'writes-after-restore'],
    kinds: [
      'store-down',
      'store-hangs',
      'store-emptied',
      'roll-back-disks',
      'boot-clock',
      'toggle-archive',
      'purge',
    ],
    kindCount: [1, 2],
    eventCount: [1, 3],
  },
  archive: {
    ...NARROW,
    always: ['archive', 'machine', 'frequent-snapshots', 'long-retention', 'point-in-time'],
    otherShare: 0,
    required: [['lost-disk'], ['burst'], ['store-down']],
    kinds: ['crash', 'store-down'],
  },
  replacements: {
    ...NARROW,
    sizes: [3, 3, 3, 5],
    often: ['quick-replace', 'latency', 'snapshots'],
    required: [['flip-stopped', 'delete-stopped', 'lost-disk', 'crash'], ['replace-member']],
    kinds: [
      'replace-member',
      'crash',
      'isolate',
      'hung-disk',
      'slow-disk',
      'low-disk',
      'clock-step',
      'lost-disk',
      'transfer-to',
    ],
    eventCount: [1, 4],
    targets: ['leader', 'follower', 'same', 'same'],
    stormMs: 12_000,
  },
  elections: {
    ...NARROW,
    sizes: [3, 3, 5],
    often: ['latency'],
    background: { kind: 'very-slow-disk', forMs: 110_000 },
    kinds: ['crash', 'isolate', 'freeze'],
    eventCount: [1, 2],
    targets: ['leader'],
    durationsMs: [3000, 20_000, 90_000],
  },
  links: {
    ...NARROW,
    sizes: [3, 3, 5],
    often: ['locks'],
    required: [['narrow-links']],
    kinds: ['false-arrivals', 'isolate', 'crash', 'freeze', 'lost-disk'],
    eventCount: [0, 3],
    targets: ['leader', 'follower', 'same'],
    durationsMs: [8000, 20_000, 20_000],
  },
  regions: {
    ...NARROW,
    sizes: [3, 3, 3, 5],
    always: ['preferred-leaders'],
    often: ['latency', 'machine'],
    required: [
      ['slow-disk', 'hung-disk', 'low-disk', 'clock-step'],
      ['release', 'restart'],
    ],
    kinds: ['slow-disk', 'crash', 'isolate', 'cut-link', 'transfer-to', 'false-arrivals'],
    eventCount: [0, 2],
    targets: ['leader', 'leader', 'follower'],
    durationsMs: [3000, 20_000, 50_000],
  },
  leases: {
    ...NARROW,
    sizes: [3, 3, 3, 5],
    always: ['read-leases', 'machine'],
    often: ['latency', 'workers', 'index'],
    required: [['isolate', 'cut-link']],
    kinds: [
      'crash',
      'restart',
      'freeze',
      'isolate',
      'lossy-network',
      'false-arrivals',
      'slow-disk',
      'hung-disk',
      'stuck-machine',
      'clock-step',
      'transfer-to',
      'add-member',
      'remove-member',
      'release',
    ],
    eventCount: [2, 4],
    targets: ['leader', 'follower', 'follower', 'same'],
    durationsMs: [100, 100, 1000, 3000],
    stormMs: 6000,
  },
  congestion: {
    ...NARROW,
    sizes: [3, 3, 5],
    always: ['machine'],
    often: ['read-leases', 'latency', 'locks'],
    required: [['congested-links']],
    kinds: ['crash', 'restart', 'freeze', 'cut-link', 'transfer-to'],
    eventCount: [0, 1],
    targets: ['leader', 'leader', 'leader', 'follower'],
    durationsMs: [8000, 30_000, 30_000, 30_000],
    stormMs: 6000,
  },
  billing: {
    ...NARROW,
    sizes: [1, 3, 3, 3],
    always: ['billing'],
    often: ['latency', 'workers', 'frequent-snapshots', 'snapshot-parts'],
    kinds: ['crash', 'restart', 'freeze', 'isolate', 'lost-disk', 'clock-step', 'release', 'purge'],
    kindCount: [3, 5],
  },
  rollbacks: {
    ...NARROW,
    sizes: [1, 3, 3, 3],
    always: ['held-versions', 'second-machine'],
    often: ['machine', 'workers', 'snapshot-parts', 'frequent-snapshots', 'quick-replace'],
    required: [['held-release', 'guest-machine']],
    kinds: ['crash', 'restart', 'lost-disk', 'isolate', 'transfer-to', 'purge'],
    eventCount: [1, 5],
    durationsMs: [100, 1000, 3000, 8000],
    stormMs: 50_000,
  },
} satisfies Record<string, Choices>;

export type Profile = keyof typeof CHOICES | 'gray';
export const PROFILES = [...Object.keys(CHOICES), 'gray'] as readonly Profile[];
export const BY_NAME_ONLY: readonly Profile[] = [
  'replacements',
  'elections',
  'links',
  'regions',
  'leases',
  'congestion',
  'billing',
  'rollbacks',
];
/** Another profile here would change the profile of most seeds. */
const IN_TURN = PROFILES.filter((profile) => !BY_NAME_ONLY.includes(profile));

/** A shorter idle time would not differ from the pause between two calls. */
const IDLE_MS = [20_000, 40_000];
const MEAN_GAP_MS = 2500;

/** Without a chosen profile, successive seeds take turns at the profiles. */
export function profileOf(seed: number): Profile {
  return IN_TURN[seed % IN_TURN.length] as Profile;
}

export function drawPlan(seed: number, profile: Profile): Plan {
  const random = new Random(seed, profile);
  if (profile === 'gray') return drawGrayPlan(seed, random);
  const choices: Choices = CHOICES[profile];
  const { always, background, often, otherShare, sizes } = choices;
  // Each feature has a generator of its own, so a new feature changes nothing else in a plan.
  const features = FEATURES.filter(
    (each) =>
      always.includes(each) ||
      ((!BY_PROFILE_ONLY.includes(each) || often.includes(each)) &&
        (!FRESH_ONLY.includes(each) || seed >= FIRST_FRESH_SEED) &&
        new Random(seed, `${profile} ${each}`).chance(often.includes(each) ? 0.5 : otherShare)),
  );
  const events = drawEvents(choices, random);
  if (background !== undefined) {
    const variant = random.pick<number | string>(VARIANTS[background.kind]);
    const event = { ...background, variant, target: 'all', atMs: 0, waits: false, seed: 0 };
    events.unshift(event as PlannedEvent);
  }
  return { seed, size: random.pick(sizes), ending: 'calm', features, events };
}

function drawEvents(choices: Choices, random: Random): PlannedEvent[] {
  const { eventCount, kindCount, required, stormMs, variants } = choices;
  const kinds = random.shuffle(choices.kinds).slice(0, random.integer(...kindCount));
  const drawn = Array.from({ length: random.integer(...eventCount) }, () => random.pick(kinds));
  let atMs = 0;
  const events = [...required.map((group) => random.pick(group)), ...drawn].map((kind, at) => {
    // Half of the events follow another one closely, since bugs hide where two things meet.
    atMs = random.chance(0.5)
      ? atMs + Math.round(random.exponential(MEAN_GAP_MS))
      : random.integer(0, stormMs);
    if (at < required.length) atMs = Math.round(((at + random.unit()) * stormMs) / required.length);
    const all: readonly (number | string)[] = VARIANTS[kind];
    const preferred = variants.filter((variant) => all.includes(variant));
    return {
      kind,
      variant: random.pick(preferred.length > 0 ? preferred : all),
      target: random.pick(choices.targets),
      atMs,
      forMs: random.pick(kind === 'idle' ? IDLE_MS : choices.durationsMs),
      waits: random.chance(0.4) && at >= required.length,
      seed: random.integer(0, 9999),
    } as PlannedEvent;
  });
  return events.sort((one, other) => one.atMs - other.atMs);
}
