// How a run with real processes ends: with its findings, and with its evidence if it has any.
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { UsageError } from '../sim/command.ts';

const SHOWN_FINDINGS = 30;

/** Returns the exit code. */
export function printFindings(findings: readonly string[]): number {
  for (const finding of findings.slice(0, SHOWN_FINDINGS)) console.log(finding);
  console.log(`Findings: ${findings.length}`);
  return findings.length === 0 ? 0 : 1;
}

/** Gives `run` a new folder, and returns the exit code. */
export async function runInFolder(
  name: string,
  keeps: boolean | undefined,
  run: (folder: string) => Promise<readonly string[]>,
): Promise<number> {
  const folder = mkdtempSync(join(tmpdir(), `coxswain-${name}-`));
  let isEvidence = true;
  try {
    const findings = await run(folder);
    isEvidence = findings.length > 0;
    return printFindings(findings);
  } catch (error) {
    isEvidence = !(error instanceof UsageError);
    throw error;
  } finally {
    if (isEvidence || keeps) console.log(`Journals, logs and data: ${folder}`);
    else rmSync(folder, { recursive: true, force: true });
  }
}
