// Two tables that are large enough for a version to keep them. Every step but a migration changes
// them, and the last version adds an index.
import { LargeMap } from 'coxswain';
import type { WalletPlan } from './plan.ts';

export interface LargeTables {
  readonly tallies?: LargeMap<{ n: number }>;
  readonly totals?: Map<number, number>;
}

const ROWS = 260;

/** Only a plan with several versions has the tables. */
export function firstTables({ versions }: WalletPlan, version: number): LargeTables {
  if (versions === 1) return {};
  const keys = Array.from({ length: ROWS }, (_, at) => at);
  const rows = keys.map((at) => [`${at}`, { n: 0 }] as const);
  return {
    tallies: new LargeMap<{ n: number }>(rows, version === versions ? { indexes: { n: 'n' } } : {}),
    totals: new Map(keys.map((at) => [at, 0])),
  };
}

export function changeTables(
  { tallies, totals }: LargeTables,
  number: number,
  cents: number,
): void {
  const at = (7 * number) % ROWS;
  if (cents % 2 === 0) tallies?.delete(`${at}`);
  tallies?.set(`${at}`, { n: cents });
  totals?.set(at, (totals.get(at) ?? 0) + cents);
}

/** The contents in their order, and in that of the index. Only the last version has the index. */
export function textOfTables({ tallies, totals = new Map() }: LargeTables): string {
  return JSON.stringify(tallies ? [...tallies, ...tallies.range({ index: 'n' }), ...totals] : []);
}
