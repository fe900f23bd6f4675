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
}: BenchOptions): readonly [own: ComparedBuild, ...others: ComparedBuild[]] {
  const own = { name: 'coxswain', folder: process.cwd() };
  if (checkout === undefined) return [{ ...own, nodeFlags: [] }];
  // Both builds load through the same hooks.
  return [
    { ...own, nodeFlags: ['--import', hookFor(own.folder)] },
    { name: checkout, folder: checkout, nodeFlags: ['--import', hookFor(checkout)] },
  ];
}

/** The system that goes first is at a disadvantage, so the systems take turns in that. */
export function rotated<T>(all: readonly T[], turn: number): readonly T[] {
  const at = turn % all.length;
  return [...all.slice(at), ...all.slice(0, at)];
}
