import { describe, expect, it } from 'vitest';
import { judgeGrowth } from '../../tools/soak/growth.ts';
import type { JournalLine, Measure, Measures } from '../../tools/soak/journal.ts';

const MIB = 2 ** 20;

const STEADY: Required<Measures> = {
  heapBytes: 20 * MIB,
  codeBytes: 10 * MIB,
  externalBytes: 5 * MIB,
  rssBytes: 100 * MIB,
  descriptors: 30,
  deletedFiles: 1,
  timers: 15,
  handles: 10,
  sessions: 7,
  snapshotBytes: MIB / 4,
  files: 8,
  archiveFiles: 90,
  fileBytes: 8 * MIB,
};

/** A run with a sample in every quarter of a minute. `measuresAt` may leave a sample out. */
function runOf(minutes: number, measuresAt: (minute: number) => Measures | undefined) {
  const at = (minute: number) => ({ process: 'a', atMs: 1e12 + minute * 60_000 });
  const journal: JournalLine[] = [
    { type: 'begin', ...at(0) },
    { type: 'end', ...at(minutes) },
  ];
  for (let minute = 0; minute < minutes; minute += 0.25) {
    const measures = measuresAt(minute);
    if (measures === undefined) continue;
    journal.push({ type: 'sample', of: 'a', measures: { ...STEADY, ...measures }, ...at(minute) });
  }
  return judgeGrowth(journal);
}

describe('the growth check of a soak test', () => {
  it.each(Object.keys(STEADY) as Measure[])('reports %s that rise steadily', (measure) => {
    const growth = runOf(60, (minute) => ({ [measure]: STEADY[measure] * (1 + minute / 10) }));
    expect(growth?.findings).toEqual([expect.stringContaining(`a: ${measure} has grown from`)]);
  });

  it('finds a heap that leaks 100 KiB a minute under peaks that are far higher', () => {
    const peak = (minute: number) => (minute % 1 === 0 ? (60 - minute) * MIB : 0);
    const growth = runOf(60, (minute) => ({ heapBytes: (20 + minute / 10) * MIB + peak(minute) }));
    expect(growth?.findings).toEqual([expect.stringContaining('a: heapBytes has grown')]);
    expect(growth?.bounds).toEqual([15, 30, 45, 60]);
  });

  it.each<[string, (minute: number) => number]>([
    ['grows only while it warms up', (minute) => Math.min(minute, 15)],
    ['has peaks in half of its late samples', (minute) => (minute % 0.5 === 0 ? minute : 0)],
    ['has one low sample early on', (minute) => (minute === 20 ? 0 : 10)],
  ])('accepts a heap that %s', (_, extraMib) => {
    const growth = runOf(60, (minute) => ({ heapBytes: (20 + extraMib(minute)) * MIB }));
    expect(growth?.findings).toEqual([]);
  });

  it('gives no verdict on a run that is too short', () => {
    expect(runOf(7, (minute) => ({ timers: minute * 1000 }))).toBeUndefined();
  });

  it('fails if the samples have stopped', () => {
    const growth = runOf(60, (minute) => (minute < 40 ? {} : undefined));
    expect(growth?.findings).toEqual([expect.stringContaining('too few samples of heapBytes')]);
  });
});
