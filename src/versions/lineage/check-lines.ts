// Validates the lines in a message or in a command.
import { isPlainObject } from '../../lib/check-arguments.ts';
import { isSiteId } from '../vector.ts';
import type { Lines } from './lines.ts';
import { RUN_ID } from './runs.ts';

export function areLines(value: unknown): value is Lines {
  if (!isPlainObject(value)) return false;
  return Object.entries(value).every(([site, line]) => isSiteId(site) && isLine(line));
}

function isLine(line: unknown): boolean {
  if (!isPlainObject(line)) return false;
  const { head, runs } = line;
  if (!isCount(head) || !Array.isArray(runs) || runs.length === 0) return false;
  let last = 0;
  for (const [at, run] of runs.entries()) {
    if (!Array.isArray(run) || run.length !== 3) return false;
    const [since, id, historyHash] = run as unknown[];
    if (!isCount(since) || since < last || !isCount(historyHash)) return false;
    const isRoot = at === 0 && since === 0 && id === '';
    if (!isRoot && !(typeof id === 'string' && RUN_ID.test(id))) return false;
    last = since;
  }
  return last <= head;
}

function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && (value as number) >= 0;
}
