import { describe, expect, it } from 'vitest';
import { silentLogger } from '../../../../src/host/silent-logger.ts';
import type { StallEvent } from '../../../../src/node/observe/events.ts';
import { Stalls } from '../../../../src/node/upkeep/stalls.ts';

const never = Number.POSITIVE_INFINITY;

class Bench {
  readonly store = { busySinceMs: never };
  readonly machine = {
    lateSinceMs: never,
    slice: { overrunMs: -never },
    work: { restoredMs: -never },
  };
  readonly limits = { storeMs: 100, applyMs: 200, loopMs: 50 };
  readonly told: StallEvent[] = [];
  readonly warnings: string[] = [];
  /** What the core was told. */
  readonly core: boolean[] = [];
  readonly stalls = new Stalls({
    limits: this.limits,
    writer: this.store,
    applier: this.machine,
    logger: { ...silentLogger, warn: (_, text) => void this.warnings.push(text) },
    announcer: { stall: (event) => void this.told.push(event) },
    queue: {
      push: (event) => {
        if (event.type === 'stall') this.core.push(event.stalled);
      },
    },
  });
}

describe('a watch over the stalls of an overloaded member', () => {
  it.each([
    ['entries', ({ machine }) => (machine.slice.overrunMs = 1000)],
    ['queries', ({ stalls }) => stalls.noteReadBacklog()],
  ])('reports a late turn, but offers no leadership while %s wait', (_, overload) => {
    const bench = new Bench();
    const { core, stalls, told } = bench;
    overload(bench);
    stalls.beginTurn(60, 60);
    stalls.expire(2000);
    expect([told.length, core]).toEqual([1, []]);
    stalls.beginTurn(60, 60);
    stalls.expire(11_000);
    expect([told.length, core]).toEqual([2, [true, false]]);
  });

  it('does not blame the store for late turns, and still finds a write that hangs', () => {
    const { core, stalls, store } = new Bench();
    store.busySinceMs = 1000;
    for (const nowMs of [1050, 1100]) {
      stalls.beginTurn(40, 40);
      stalls.expire(nowMs);
    }
    expect([core, stalls.nextExpiry()]).toEqual([[], 1180]);
    store.busySinceMs = 1110;
    expect(stalls.nextExpiry()).toBe(1210);
    stalls.expire(1210);
    expect(core).toEqual([true]);
  });

  it('finds a write that hangs although every turn is slow, and is stuck in time', () => {
    const { stalls, store, told, warnings } = new Bench();
    store.busySinceMs = 1000;
    for (let nowMs = 1010; nowMs <= 6000; nowMs += 10) {
      stalls.beginTurn(10, 10);
      stalls.expire(nowMs);
    }
    expect(told).toEqual([{ what: 'store', forMs: 300, ended: false }]);
    expect(warnings.at(-1)).toContain('this member is stuck');
  });

  it('offers the leadership for a late turn that follows a backlog of queries', () => {
    const { core, stalls } = new Bench();
    stalls.noteReadBacklog();
    stalls.expire(1000);
    stalls.beginTurn(60, 60);
    stalls.expire(1100);
    expect(core).toEqual([true, false]);
  });

  it('finds a write that hangs at its limit, although each turn is a little late', () => {
    const { core, machine, stalls, store } = new Bench();
    machine.slice.overrunMs = 1000;
    store.busySinceMs = 1000;
    for (let nowMs = 1004; nowMs <= 1100; nowMs += 4) {
      stalls.beginTurn(4, 4);
      stalls.expire(nowMs);
    }
    expect(core).toEqual([true]);
  });
});

describe('a watch over stalls', () => {
  it('tells the host of a long restore only once it stops reading its snapshot', () => {
    const { core, machine, stalls, warnings } = new Bench();
    machine.lateSinceMs = 1000;
    machine.work.restoredMs = 9900;
    stalls.expire(10_000);
    expect([core, warnings]).toEqual([[true], []]);
    stalls.expire(10_100);
    expect(warnings).toEqual(['the state machine has stalled']);
    stalls.expire(14_900);
    expect(warnings.at(-1)).toContain('this member is stuck');
  });

  it('asks to be woken when a bound is passed, the nearest one', () => {
    const { limits, machine, stalls, store } = new Bench();
    expect(stalls.nextExpiry()).toBe(never);
    machine.lateSinceMs = 1000;
    expect(stalls.nextExpiry()).toBe(1200);
    store.busySinceMs = 1050;
    expect(stalls.nextExpiry()).toBe(1150);
    limits.storeMs = 500;
    expect(stalls.nextExpiry()).toBe(1200);
  });

  it('tells of a store that hangs once while it lasts, and once when it is over', () => {
    const { core, stalls, store, told, warnings } = new Bench();
    store.busySinceMs = 1000;
    stalls.expire(1099);
    expect(told).toEqual([]);
    stalls.expire(1100);
    stalls.expire(1300);
    expect(told).toEqual([{ what: 'store', forMs: 100, ended: false }]);
    expect(core).toEqual([true]);
    expect(stalls.nextExpiry()).toBe(never);
    store.busySinceMs = never;
    stalls.expire(1400);
    stalls.expire(1500);
    expect(told.slice(1)).toEqual([{ what: 'store', forMs: 400, ended: true }]);
    expect(core).toEqual([true, false]);
    expect(warnings).toEqual([
      'the log store has stalled',
      'the log store works again after a stall',
    ]);
  });

  it('tells one stall from the next, even when it never saw the store idle', () => {
    const { core, stalls, store, told } = new Bench();
    store.busySinceMs = 1000;
    stalls.expire(1100);
    store.busySinceMs = 1150;
    stalls.expire(1300);
    expect(told.map(({ ended, forMs }) => [ended, forMs])).toEqual([
      [false, 100],
      [true, 300],
      [false, 150],
    ]);
    expect(core).toEqual([true]);
  });

  it('tells the core that it is over when nothing stalls any more', () => {
    const { core, machine, stalls, store, told } = new Bench();
    store.busySinceMs = 1000;
    machine.lateSinceMs = 1000;
    stalls.expire(1200);
    store.busySinceMs = never;
    stalls.expire(1210);
    expect(core).toEqual([true]);
    machine.lateSinceMs = never;
    stalls.expire(1220);
    expect(core).toEqual([true, false]);
    expect(told.map(({ ended, what }) => [what, ended])).toEqual([
      ['store', false],
      ['apply', false],
      ['store', true],
      ['apply', true],
    ]);
  });

  it('tells of a loop that was late when it goes on', () => {
    const { core, stalls, told } = new Bench();
    stalls.beginTurn(49, 49);
    stalls.expire(1000);
    expect(told).toEqual([]);
    stalls.beginTurn(70, 70);
    stalls.beginTurn(0, 0);
    stalls.expire(1100);
    stalls.expire(1200);
    expect(told).toEqual([{ what: 'loop', forMs: 70, ended: true }]);
    expect(core).toEqual([true, false]);
  });

  it('tells of a late loop while the store hangs, and goes on watching that', () => {
    const { core, stalls, store, told } = new Bench();
    store.busySinceMs = 1000;
    stalls.expire(1100);
    stalls.beginTurn(70, 70);
    stalls.expire(1200);
    expect(core).toEqual([true]);
    expect(told.map(({ what }) => what)).toEqual(['store', 'loop']);
  });
});
