// The quotas that keep a KvMachine within the memory of its process.
//
// A follower that installs a snapshot builds the new state beside the old one, so a state must fit
// twice. It may therefore take a third of the memory, and the last third is for the host and for
// garbage. If the host takes more, the quota shrinks, but never below a quarter of its usual size:
// a small state is not the cause of a shortage, and refusing its writes would not end one.
//
// These quotas differ between members. They decide what a leader logs, and never what `apply` does.
import type { Quota } from '../../contracts/index.ts';
import { checkOptions } from '../../lib/check-arguments.ts';
import { type Footprint, footprintOf, footprintOfTombstones } from '../state/footprint.ts';
import type { KvState } from '../state/kv-state.ts';
import { type Growth, JOBS_NAMESPACE } from './growth.ts';
import { MEMORY_BYTES, readMemoryLimits } from './memory-limits.ts';
import { NO_MEMORY, processMemory } from './process-memory.ts';

const MIB = 1024 * 1024;
/** What a member needs without any keys: the runtime, its code, and the buffers of the log. */
const BASE: Footprint = { heapBytes: 8 * MIB, totalBytes: 160 * MIB };
/** Above this share of its heap, V8 ends a process that mostly collects garbage. */
const USABLE_SHARE = 0.8;
/** Addresses reach 16 GiB of slabs, which also hold garbage, and the rows of later deletions. */
const MAX_ROW_BYTES = 12 * 1024 * MIB;
/** The share of a quota that locks may take beyond it. Records of jobs have another such share. */
const RESERVE_SHARE = 1 / 8;
const JOB_RECORD_BYTES = 500;
/**
 * Tombstones get what the keys leave of a quota, and a sync engine purges the others within a
 * minute. So they do not count, except beyond this share of the quota: no engine may be running.
 */
const UNCOUNTED_SHARE = 1 / 2;

const MAKE_ROOM =
  'Delete keys and then run `coxswain compact` (compactHistory), or lower keepBytes with ' +
  '`coxswain settings --keep-bytes N` (changeSettings)';
const ADVICE = {
  heap: `${MAKE_ROOM}, or restart the members with a larger --max-old-space-size.`,
  memory: `${MAKE_ROOM}, or restart the members with more memory, or a larger memoryBytes.`,
  rows: `${MAKE_ROOM}. More memory does not raise this quota.`,
};

/** Options of one member's `KvMachine`. Unlike its settings, they are not replicated. */
export interface KvMachineOptions {
  /**
   * The memory that this process may use, in bytes, at least 16 MiB. The quota `memory` is about a
   * third of it. Default: the limit of the container, or else the memory of the machine.
   */
  readonly memoryBytes?: number | undefined;
}

export class MemoryQuota {
  readonly #account = processMemory.open(this);
  readonly #memoryBytes: number | undefined;
  #limits: Footprint | undefined;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: KvMachineOptions) {
    checkOptions('KvMachine.create', options, { memoryBytes: MEMORY_BYTES });
    this.#memoryBytes = options.memoryBytes;
  }

  /**
   * A `keepBytes` that leaves most of the quotas to current keys. Of what it counts, at most about
   * as much is on the heap.
   */
  get keepBytes(): number {
    const bytes = Math.min(this.#usualBytes('totalBytes') / 4, this.#usualBytes('heapBytes') / 2);
    return Math.max(1, Math.floor(bytes / MIB)) * MIB;
  }

  quotasOf(state: KvState): Quota[] {
    processMemory.update(this.#account, footprintOf(state));
    const { rowBytes } = state.rows;
    const tombstones = footprintOfTombstones(state);
    const quotaOf = (name: 'heap' | 'memory', kind: keyof Footprint): Quota => {
      const { limitBytes, usedBytes } = this.#usage(kind);
      const uncountedBytes = Math.min(tombstones[kind], Math.floor(limitBytes * UNCOUNTED_SHARE));
      return { name, usedBytes: usedBytes - uncountedBytes, limitBytes, advice: ADVICE[name] };
    };
    return [
      quotaOf('heap', 'heapBytes'),
      quotaOf('memory', 'totalBytes'),
      { name: 'rows', usedBytes: rowBytes, limitBytes: MAX_ROW_BYTES, advice: ADVICE.rows },
    ];
  }

  /** Infinity if all tombstones fit. */
  roomForTombstones(state: KvState): number {
    processMemory.update(this.#account, footprintOf(state));
    const tombstones = footprintOfTombstones(state);
    const counts = (['heapBytes', 'totalBytes'] as const).map((kind) => {
      const { limitBytes, usedBytes } = this.#usage(kind);
      if (usedBytes <= limitBytes || tombstones[kind] === 0) return Number.POSITIVE_INFINITY;
      return Math.floor(state.tombstones.size * (1 - (usedBytes - limitBytes) / tombstones[kind]));
    });
    return Math.max(0, Math.min(...counts));
  }

  /**
   * Locks and records of jobs go on beyond the quotas: until the state has used up the reserve, and
   * after that for as long as they are not what has filled it.
   */
  allows(state: KvState, growth: Growth): boolean {
    if (growth === 'none') return true;
    const quotas = this.quotasOf(state);
    const share = Math.max(...quotas.map(({ limitBytes, usedBytes }) => usedBytes / limitBytes));
    if (growth === 'data') return share < 1;
    const { leases, locks, writer } = state;
    const ownBytes =
      growth === 'lock'
        ? locks.heapBytes + leases.ownHeapBytes
        : writer.sizeOf(JOBS_NAMESPACE) * JOB_RECORD_BYTES;
    const quotaBytes = Math.min(this.#usualBytes('heapBytes'), this.#usualBytes('totalBytes'));
    return share < 1 + RESERVE_SHARE || ownBytes < quotaBytes * RESERVE_SHARE;
  }

  /** The member has ended, so its state no longer counts against the other machines. */
  release(): void {
    processMemory.update(this.#account, NO_MEMORY);
  }

  #usage(kind: keyof Footprint): Pick<Quota, 'limitBytes' | 'usedBytes'> {
    // Each thread has its own heap.
    const elsewhereBytes = kind === 'totalBytes' ? processMemory.otherThreadsBytes : 0;
    const usedBytes = processMemory.states[kind] + elsewhereBytes;
    const usualBytes = this.#usualBytes(kind);
    if (usedBytes > usualBytes / 8) processMemory.watch();
    const leftBytes = this.#limitOf(kind) * USABLE_SHARE - processMemory.others[kind];
    const limitBytes = Math.floor(Math.min(usualBytes, Math.max(leftBytes / 2, usualBytes / 4)));
    return { usedBytes, limitBytes };
  }

  /** The quota beside a host that needs little memory. */
  #usualBytes(kind: keyof Footprint): number {
    const bytes = this.#limitOf(kind);
    return Math.max((bytes - BASE[kind]) / 3, bytes / 16);
  }

  #limitOf(kind: keyof Footprint): number {
    this.#limits ??= readMemoryLimits(this.#memoryBytes);
    return Math.min(this.#limits[kind], Number.MAX_SAFE_INTEGER);
  }
}
