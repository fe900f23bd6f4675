// The shortest soak test, with real processes. They run the library in dist.
import { readdirSync } from 'node:fs';
import { join } from 'node:path';
import { describe, expect, it } from 'vitest';
import { ChaosRuns, TIMEOUT_MS } from '../support/chaos-runs.ts';
import { REPOSITORY, runSource } from '../support/gates/temp-package.ts';

const runs = new ChaosRuns();
const soak = (...args: string[]) => runSource(join(REPOSITORY, 'tools/soak/main.ts'), args);

describe('npm run tool -- soak', { timeout: TIMEOUT_MS }, () => {
  it('fences a paused holder, restores twice, and judges kept journals again', async () => {
    const { code, output } = await soak('--minutes', '0.25', '--seed', '1', '--keep');
    expect(output).toContain('1 writes of paused holders fenced');
    expect(output).toContain('Restores: 1 of a backup, 1 to an index');
    expect(output).toContain('The run is too short to judge growth');
    expect([code, output]).toEqual([0, expect.stringContaining('Findings: 0')]);

    const [kept = ''] = readdirSync(runs.folder).filter((name) =>
      name.startsWith('coxswain-soak-'),
    );
    const again = await soak('--judge', join(runs.folder, kept));
    expect(again).toEqual({ code: 0, output: expect.stringContaining('Findings: 0') });
  });

  it.each([
    [['--minutes', 'ten'], '--minutes is ten'],
    [['--faults', 'kill,flood'], '--faults is kill,flood'],
    [['--judge', REPOSITORY], 'has no journals of a soak test'],
    [['--judge', REPOSITORY, '--seed', '1'], '--judge takes no other option'],
  ])('refuses the options %j', async (args, message) => {
    expect(await soak(...args)).toEqual({ code: 2, output: expect.stringContaining(message) });
  });
});
