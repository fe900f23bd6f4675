// What caught each planted bug last time. The next run tries that first, and a reader can check
// that each test fails for the right reason.
import { readFileSync, writeFileSync } from 'node:fs';
import type { Catch, Verdict } from './layers.ts';

const FILE = new URL('catches.jsonl', import.meta.url);

/** The catches by the names of the bugs. */
export function readCatches(): Map<string, Catch> {
  const lines = readFileSync(FILE, 'utf8').split('\n').filter(Boolean);
  return new Map(
    lines.map((line) => {
      const { name, ...caught } = JSON.parse(line);
      return [name, caught];
    }),
  );
}

/**
 * Stores a catch, unless the same test or seed is there already: its message may vary. A line that
 * was written by hand with the reason `?` gets its real reason.
 */
export function recordCatch(name: string, verdict: Verdict): void {
  const { file, layer, reason, seed, test } = verdict;
  const catches = readCatches();
  const last = catches.get(name);
  const isSame =
    last?.layer === layer && last.seed === seed && last.file === file && last.test === test;
  if (isSame && last.reason !== '?') return;
  catches.set(name, { layer, seed, file, test, reason });
  const names = [...catches.keys()].sort();
  const lines = names.map((each) => `${JSON.stringify({ name: each, ...catches.get(each) })}\n`);
  writeFileSync(FILE, lines.join(''));
}
