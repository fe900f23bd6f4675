// The builds that a bench compares: this one, and the one that --checkout names.
import type { BenchOptions } from '../options.ts';
import { hookFor } from '../rows/row-runner.ts';

export interface ComparedBuild {
  readonly name: string;
  readonly folder: string;
  /** With these, a script loads that build. */
  readonly nodeFlags: readonly string[];
}

export function buildsOf({
  checkout,
  withLeases,
}: BenchOptions): readonly [own: ComparedBuild, ...others: ComparedBuild[]] {
  const own = { name: 'coxswain', folder: process.cwd() };
  if (checkout === undefined && withLeases.length === 0) return [{ ...own, nodeFlags: [] }];
  // All builds load through the same hooks.
  return [
    { ...buildIn(own.folder), ...own },
    ...(checkout === undefined ? [] : [buildIn(checkout)]),
  ];
}

export function buildIn(folder: string): ComparedBuild {
  return { name: folder, folder, nodeFlags: ['--import', hookFor(folder)] };
}

/** The system that goes first is at a disadvantage, so the systems take turns in that. */
export function rotated<T>(all: readonly T[], turn: number): readonly T[] {
  const at = turn % all.length;
  return [...all.slice(at), ...all.slice(0, at)];
}
