// Keeps the states of the custom machines within the memory of their process.
//
// The problem: a command of 30 bytes may add a megabyte to a state, and only a walk over the whole
// state tells its size. That is too slow for each command.
//
// The rule: a state is measured again when it may have used up half of the room that was left, by
// the growth of its earlier commands or by that of the heap. The leader logs no more commands at
// once than are likely to fit.
//
// The calls of a transactional machine go on during a walk, unless they may have used up the room.
// The log has the rows that they write, so the length of those rows limits each estimate.
//
// All machines together get a quarter of the memory: a walk needs about as much again, and so does
// a repair. Each is sure of a share, so a full one does not stop the others.
//
// A walk cannot see everything: a short piece of a long text may keep all of it in memory. So while
// the heap of the process is nearly full, for whatever reason, no machine may grow.
import type { Clock, Quota } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import type { Measurement, MemorySize } from './state-meter.ts';

export type StateSize = Pick<Measurement, 'externalBytes' | 'heapBytes'>;

/** The memory of the process. A simulation replaces it. */
export interface MemoryGauge {
  limits(): MemorySize;
  /** Includes garbage, apart from that in the young generation. */
  used(): MemorySize;
}

/** What is known about the growth of one state. */
interface StateGrowth {
  readonly measured: Measurement | undefined;
  readonly perCommand: MemorySize;
  /** The growth for each of the meter's `writtenBytes`. Undefined before the second measurement. */
  readonly perByte: number | undefined;
  /** The least memory that the process has used since the measurement. */
  lowest: MemorySize | undefined;
  /** The number of commands when the process's memory was last looked at. */
  lookedAt: number;
  /** The last result of `maxUnapplied`, which is asked for each command. */
  unapplied?: { readonly commands: number; readonly most: number };
  /** The number of commands when the state could last be saved. */
  readonly savedAt: number;
  /** How many walks in a row have found the state full. */
  readonly fullWalks: number;
}

const MIB = 1024 * 1024;
const NOTHING: MemorySize = { heapBytes: 0, totalBytes: 0 };
const KINDS = ['heapBytes', 'totalBytes'] as const;
/** What a member needs without any state. */
const BASE: MemorySize = { heapBytes: 8 * MIB, totalBytes: 160 * MIB };
/** A state of this many items is measured whenever the number of its commands has doubled. */
const CHEAP_ITEMS = 100_000;
const FIRST_UNAPPLIED = 4;
/** Ordinary rows take about this share of the meter's `writtenBytes`. */
const ORDINARY_SHARE = 0.25;
/** While a state cannot be saved, the log keeps its commands. Each counts with this length. */
const ENTRY_BYTES = 256;
const MAX_LOG_BYTES = 256 * MIB;
/** V8 collects garbage before half of the free heap is used. So if 80 % is used, 60 % is live. */
const NEARLY_FULL = 0.8;
const RELIEVED = 0.7;
/** A state whose size merely varies does not count as growing. */
const SLACK = 1.04;
const SLACK_BYTES = 16 * 1024;
const LOOK_AGAIN_MS = 100;
/** The pause after a walk over a full state is up to this many times as long as the walk. */
const LONGEST_PAUSE = 8;

/** A migration needs the copy that it starts from, its result, and a walk over either. */
const MIGRATION_COPIES = 3;
/** What a member needs besides, while it migrates. */
const MIGRATION_BASE: MemorySize = { ...BASE, heapBytes: 24 * MIB };

type MemoryKind = keyof MemorySize;
type QuotaAdvice = Readonly<Record<'heap' | 'fullHeap' | 'memory' | 'log', string>>;

export class MachineQuota {
  readonly #gauge: MemoryGauge;
  readonly #clock: Pick<Clock, 'now'>;
  readonly #growths = new WeakMap<SupervisedMachine, StateGrowth>();
  readonly #advice = new Map<string, QuotaAdvice>();
  #limits: MemorySize | undefined;
  /** While the heap is nearly full: how much of it each machine may take, by its name. */
  #ceilings: ReadonlyMap<string, number> | undefined;
  /** The memory of the process at the last look, and the time of that look. */
  #used = NOTHING;
  #lookedMs = 0;

  constructor(gauge: MemoryGauge, clock: Pick<Clock, 'now'>) {
    this.#gauge = gauge;
    this.#clock = clock;
  }

  /** Also begins a measurement if one is due. */
  quotasOf(supervised: SupervisedMachine, all: readonly SupervisedMachine[]): readonly Quota[] {
    if (this.#ceilings && this.#clock.now() >= this.#lookedMs + LOOK_AGAIN_MS) this.#look(all);
    if (!supervised.isWalking && this.#isDue(supervised, all)) void supervised.capture('digest');
    if (supervised.isWalking && this.#mayBeFull(supervised, all)) supervised.waitForViews();
    const { savedAt } = this.#growthOf(supervised, all);
    const advice = this.#adviceOn(supervised);
    const { heapBytes, totalBytes } = sizeOf(supervised.measured);
    const heapAdvice = this.#ceilings ? advice.fullHeap : advice.heap;
    const quotas = [
      quotaOf('heap', heapBytes, this.#limitOf(supervised, all, 'heapBytes'), heapAdvice),
      quotaOf('memory', totalBytes, this.#limitOf(supervised, all, 'totalBytes'), advice.memory),
    ];
    if (supervised.measured?.fault === undefined) return quotas;
    const logBytes = (supervised.commands - savedAt) * ENTRY_BYTES;
    return [...quotas, quotaOf('log', logBytes, MAX_LOG_BYTES, advice.log)];
  }

  /** How many commands may be logged before the state has to be looked at again. */
  maxUnapplied(supervised: SupervisedMachine, all: readonly SupervisedMachine[]): number {
    const growth = this.#growthOf(supervised, all);
    const { perCommand } = growth;
    if (growth.unapplied?.commands === supervised.commands) return growth.unapplied.most;
    let most = Math.max(FIRST_UNAPPLIED, 2 * supervised.commands);
    for (const kind of KINDS) {
      const room = this.#limitOf(supervised, all, kind) - sizeOf(supervised.measured)[kind];
      // A full machine takes only commands that make room.
      if (room <= 0 || perCommand[kind] <= 0) continue;
      most = Math.min(most, (room - likelyGrowth(supervised, growth, kind)) / perCommand[kind]);
    }
    growth.unapplied = { commands: supervised.commands, most: Math.max(1, most) };
    return growth.unapplied.most;
  }

  /** Undefined if the copies fit that a migration makes of this much of a state. */
  migrationObstacle(
    copied: StateSize,
    all: readonly SupervisedMachine[],
  ): CoxswainError | undefined {
    for (const kind of KINDS) {
      const limit = this.#limitsOfProcess()[kind];
      const needed = MIGRATION_COPIES * sizeOf(copied)[kind];
      let free = Math.max(NEARLY_FULL * limit - MIGRATION_BASE[kind], limit / 4);
      for (const { measured } of all) free -= sizeOf(measured)[kind];
      if (needed <= Math.max(free, MIB)) continue;
      const remedy = kind === 'heapBytes' ? 'a larger --max-old-space-size' : 'more memory';
      const message =
        `its copies of the state need about ${Math.ceil(needed / MIB)} MiB, but this member can ` +
        `spare only ${Math.max(0, Math.floor(free / MIB))} MiB. Restart the members with ` +
        `${remedy}, or make the state smaller`;
      return new CoxswainError('ERR_QUOTA_EXCEEDED', message, { outcome: 'not-applied' });
    }
    return undefined;
  }

  #adviceOn(supervised: SupervisedMachine): QuotaAdvice {
    const known = this.#advice.get(supervised.name);
    if (known !== undefined) return known;
    const advice = adviceOn(supervised);
    this.#advice.set(supervised.name, advice);
    return advice;
  }

  #isDue(supervised: SupervisedMachine, all: readonly SupervisedMachine[]): boolean {
    const { commands, measured } = supervised;
    if (supervised.isBusy || !supervised.may.apply || commands === measured?.commands) return false;
    if (measured === undefined) return true;
    if (commands >= 2 * measured.commands && measured.items <= CHEAP_ITEMS) return true;
    const growth = this.#growthOf(supervised, all);
    const grown = this.#grownSince(growth, commands, all);
    return KINDS.some((kind) => {
      const limit = this.#limitOf(supervised, all, kind);
      const room = limit - sizeOf(measured)[kind];
      const pauseMs = Math.min(2 ** growth.fullWalks, LONGEST_PAUSE) * measured.tookMs;
      if (room <= 0) return this.#clock.now() >= measured.endedMs + pauseMs;
      if (writtenShare(supervised, room, limit) >= 1 / 2) return true;
      const likely = likelyGrowth(supervised, growth, kind);
      return (
        likely >= Math.max(room / 2, limit / 64) || grown[kind] >= Math.max(room, limit / 2) / 2
      );
    });
  }

  /** True if the next calls must wait for the measurement that is under way. */
  #mayBeFull(supervised: SupervisedMachine, all: readonly SupervisedMachine[]): boolean {
    const { isBusy, measured, meter } = supervised;
    if (isBusy) return false;
    const growth = this.#growthOf(supervised, all);
    const size = measured === undefined ? meter.firstSize : sizeOf(measured);
    const grown = this.#grownSince(growth, supervised.commands, all);
    return KINDS.some((kind) => {
      const limit = this.#limitOf(supervised, all, kind);
      const room = limit - (size?.[kind] ?? limit);
      // A machine that is known to be full takes only commands that make room.
      if (measured !== undefined && room <= 0) return false;
      if (mostGrowth(supervised, growth) < room) return false;
      // No state is larger than its process. But the gauge of a simulation may not see the state.
      const used = this.#used[kind];
      if (used > (size?.[kind] ?? 0) / 2 && used < limit) return false;
      if (growth.perByte === undefined || writtenShare(supervised, room, limit) >= 1) return true;
      return Math.max(likelyGrowth(supervised, growth, kind), grown[kind]) >= room;
    });
  }

  /** By how much the process has grown since the measurement. Nothing without new commands. */
  #grownSince(
    growth: StateGrowth,
    commands: number,
    all: readonly SupervisedMachine[],
  ): MemorySize {
    if (growth.lookedAt === commands) return NOTHING;
    const used = this.#look(all);
    const lowest = combine(growth.lowest ?? used, used, Math.min);
    growth.lookedAt = commands;
    growth.lowest = lowest;
    return combine(used, lowest, (now, then) => now - then);
  }

  #look(all: readonly SupervisedMachine[]): MemorySize {
    const used = this.#gauge.used();
    const share = used.heapBytes / this.#limitsOfProcess().heapBytes;
    const ceilingOf = ({ measured }: SupervisedMachine) =>
      SLACK * sizeOf(measured).heapBytes + SLACK_BYTES;
    if (share < RELIEVED) this.#ceilings = undefined;
    else if (share >= NEARLY_FULL) {
      this.#ceilings ??= new Map(all.map((supervised) => [supervised.name, ceilingOf(supervised)]));
    }
    this.#used = used;
    this.#lookedMs = this.#clock.now();
    return used;
  }

  #limitsOfProcess(): MemorySize {
    this.#limits ??= this.#gauge.limits();
    return this.#limits;
  }

  #growthOf(supervised: SupervisedMachine, all: readonly SupervisedMachine[]): StateGrowth {
    const { measured } = supervised;
    const known = this.#growths.get(supervised);
    if (known !== undefined && known.measured === measured) return known;
    const count = (measured?.commands ?? 0) - (known?.measured?.commands ?? 0);
    const added = combine(sizeOf(measured), sizeOf(known?.measured), (now, then) => now - then);
    // An estimate fades slowly, because cheap commands may alternate with costly ones.
    const blend = (bytes: number, before: number) => Math.max(bytes / count, before / 2);
    const before = known?.perCommand ?? NOTHING;
    const isComparable = known?.measured !== undefined && count > 0;
    const written = (measured?.writtenBytes ?? 0) - (known?.measured?.writtenBytes ?? 0);
    const perByte = Math.max(added.totalBytes / Math.max(1, written), (known?.perByte ?? 0) / 2);
    const isFull = KINDS.some(
      (kind) => sizeOf(measured)[kind] >= this.#limitOf(supervised, all, kind),
    );
    const growth = {
      fullWalks: isFull ? (known?.fullWalks ?? 0) + 1 : 0,
      measured,
      perCommand: isComparable ? combine(added, before, blend) : before,
      perByte: isComparable ? perByte : known?.perByte,
      // If a measurement follows every command, nothing else looks whether the heap is full.
      lowest: this.#look(all),
      lookedAt: supervised.commands,
      savedAt:
        measured?.fault === undefined
          ? supervised.commands
          : (known?.savedAt ?? supervised.commands),
    };
    this.#growths.set(supervised, growth);
    return growth;
  }

  #limitOf(
    supervised: SupervisedMachine,
    all: readonly SupervisedMachine[],
    kind: MemoryKind,
  ): number {
    const bytes = this.#limitsOfProcess()[kind];
    const shared = Math.max((bytes - BASE[kind]) / 4, bytes / 16);
    const ceiling = (kind === 'heapBytes' && this.#ceilings?.get(supervised.name)) || shared;
    let left = shared;
    for (const other of all) if (other !== supervised) left -= sizeOf(other.measured)[kind];
    return Math.floor(Math.min(ceiling, Math.max(left, shared / (2 * all.length))));
  }
}

/** By how much a state has grown at most since its measurement, to judge by the logged rows. */
function mostGrowth({ meter }: SupervisedMachine, { perByte = 0 }: StateGrowth): number {
  if (meter.views === undefined) return Number.POSITIVE_INFINITY;
  return Math.max(1, 2 * perByte) * meter.unmeasuredBytes;
}

/**
 * The share of the room that the rows since the measurement would take if all were new, and of an
 * ordinary kind. It notices an import that follows commands without growth.
 */
function writtenShare({ meter }: SupervisedMachine, room: number, limit: number): number {
  if (meter.views === undefined) return 0;
  return (ORDINARY_SHARE * meter.unmeasuredBytes) / Math.max(room, limit / 16);
}

/** After an import, the growth of the earlier commands is far more than that of the next ones. */
function likelyGrowth(
  supervised: SupervisedMachine,
  growth: StateGrowth,
  kind: MemoryKind,
): number {
  const since = supervised.commands - (supervised.measured?.commands ?? 0);
  return Math.min(growth.perCommand[kind] * since, mostGrowth(supervised, growth));
}

export function sizeOf(measured: StateSize | undefined): MemorySize {
  if (measured === undefined) return NOTHING;
  const { externalBytes, heapBytes } = measured;
  return { heapBytes, totalBytes: heapBytes + externalBytes };
}

function combine(
  one: MemorySize,
  other: MemorySize,
  by: (one: number, other: number) => number,
): MemorySize {
  return {
    heapBytes: by(one.heapBytes, other.heapBytes),
    totalBytes: by(one.totalBytes, other.totalBytes),
  };
}

function quotaOf(name: string, usedBytes: number, limitBytes: number, advice: string): Quota {
  return { name, usedBytes, limitBytes, advice };
}

function adviceOn({ machine, name }: SupervisedMachine): QuotaAdvice {
  const allowed = machine.whenFull ?? [];
  const room =
    allowed.length === 0
      ? 'Mark a command that makes room with whenFull: true'
      : `Make room with its command ${allowed.join(' or ')}`;
  const start = `That is the state of the machine '${name}'. ${room}, or restart the members with`;
  const heap = `${start} a larger --max-old-space-size.`;
  return {
    heap,
    fullHeap: `${heap} The heap of the process is nearly full, so no machine may grow.`,
    memory: `${start} more memory, or a larger memoryBytes.`,
    log: `${start} code whose state can be saved.`,
  };
}
