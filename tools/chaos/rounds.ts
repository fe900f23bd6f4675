// One round: a time with faults, then a calm in which the cluster must recover, and everything that
// clients were told must be true.
import { setTimeout } from 'node:timers/promises';
import { Random } from '../../src/testkit/index.ts';
import { faults } from './faults.ts';
import type { Figures } from './figures.ts';
import type { Site } from './site.ts';

/** This is generous, because the machine may be busy, and members have to start. */
const CALM_MS = 60_000;

const CLIENTS = 16;

/** The clients of a run, and the checks of what they were told. */
export interface Trial {
  start(count: number): void;
  /** Waits for the calls in progress. */
  stop(): Promise<void>;
  /** Resolves with true when every member accepts a write. */
  isCalm(): Promise<boolean>;
  /** Reports its findings to the site. */
  judge(): Promise<void>;
}

export interface Storm {
  readonly seed: number;
  readonly maxMs: number;
}

/** Returns false when something was found. */
export async function playRound(
  site: Site,
  trial: Trial,
  figures: Figures,
  storm: Storm,
): Promise<boolean> {
  await trial.isCalm();
  trial.start(CLIENTS);
  await blow(site, figures, storm);
  const isWell = await trial.isCalm();
  await trial.stop();
  figures.rounds++;
  site.look();
  if (isWell) await trial.judge();
  return site.findings.length === 0;
}

async function blow(site: Site, figures: Figures, { maxMs, seed }: Storm): Promise<void> {
  const random = new Random(seed, 'faults');
  const lengthMs = random.integer(maxMs / 3, maxMs);
  const count = site.families.length === 0 ? 0 : random.integer(1, 5);
  const strikes = Array.from({ length: count }, async () => {
    const family = random.pick(site.families);
    const startMs = random.integer(0, lengthMs);
    const own = new Random(random.integer(0, 2 ** 31), family);
    await setTimeout(startMs);
    const fault = faults[family]?.(site, own);
    if (fault === undefined) return;
    site.tell(fault.text);
    figures.struck(family);
    await fault.strike();
  });
  await Promise.all(strikes);
  site.tell('all faults are over');
}

/** Checks a condition again and again. It is a finding if it is not met in time. */
export async function becomes(
  site: Pick<Site, 'find' | 'findings'>,
  isSo: () => Promise<boolean>,
  complaint: () => string,
): Promise<boolean> {
  const endAt = performance.now() + CALM_MS;
  while (!(await isSo())) {
    if (site.findings.length > 0) return false;
    if (performance.now() > endAt) {
      site.find(`${complaint()}, although all faults ended ${CALM_MS / 1000} s ago`);
      return false;
    }
    await setTimeout(100);
  }
  return true;
}
