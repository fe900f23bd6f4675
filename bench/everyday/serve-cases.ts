// The side of `compare-cases.ts` that runs in each script.
import type { Logger } from 'coxswain';
import type { ProcessLoad } from '../processes/messages.ts';
import { serveMeasurements } from '../processes/serve-loads.ts';

/** The script's only argument, as JSON. */
export interface CaseSettings {
  /** The build that `coxswain` resolves to. */
  readonly checkout: string;
  /** An empty directory, which the bench deletes. */
  readonly folder: string;
  readonly smoke: boolean;
}

export interface CaseLoad extends ProcessLoad {
  readonly name: string;
}

export interface CaseTimes {
  readonly ms: number;
  readonly cpuMs: number;
}

export type Cases = Record<string, () => Promise<CaseTimes>>;

const ignore = () => undefined;
export const ERRORS_ONLY: Logger = {
  debug: ignore,
  info: ignore,
  warn: ignore,
  error: console.error,
};

export function readSettings(): CaseSettings {
  return JSON.parse(process.argv[2] ?? '');
}

/** Returns the mean times of one call. The CPU time is that of the whole process. */
export async function timeCalls(call: () => Promise<unknown>, count = 1): Promise<CaseTimes> {
  const [startMs, before] = [performance.now(), process.cpuUsage()];
  for (let left = count; left > 0; left--) await call();
  const { system, user } = process.cpuUsage(before);
  return { ms: (performance.now() - startMs) / count, cpuMs: (system + user) / 1000 / count };
}

export function serveCases(cases: Cases): Promise<void> {
  const ready = Promise.resolve({ cases: Object.keys(cases) });
  return serveMeasurements(ready, async ({ name }: CaseLoad) => {
    const { cpuMs, ms } = await (cases[name] as Cases[string])();
    return { perSecond: 1000 / ms, p50Ms: ms, p99Ms: ms, maxMs: ms, answered: 1, cpuMs };
  });
}
