// Runs `npm run chaos` in a temporary folder of its own.
import { mkdtempSync, readdirSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { afterEach, beforeEach, vi } from 'vitest';
import { type Outcome, REPOSITORY, runSource } from './gates/temp-package.ts';

export const TIMEOUT_MS = 240_000;
export const PROGRAM: string = join(REPOSITORY, 'tools/chaos/main.ts');

export class ChaosRuns {
  folder = '';

  /** Each test has a folder of its own, which is empty at first. */
  constructor() {
    beforeEach(() => {
      this.folder = mkdtempSync(join(tmpdir(), 'chaos-'));
      vi.stubEnv('TMPDIR', this.folder);
    });
    afterEach(() => {
      vi.unstubAllEnvs();
      rmSync(this.folder, { recursive: true, force: true });
    });
  }

  run(...args: readonly string[]): Promise<Outcome> {
    return runSource(PROGRAM, args);
  }

  /** The folders that runs have left behind. */
  left(): readonly string[] {
    return readdirSync(this.folder).filter((name) => name.startsWith('coxswain-chaos-'));
  }
}
