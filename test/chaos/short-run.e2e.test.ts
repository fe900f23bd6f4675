// The command that has real processes under fire, for some seconds: it runs, and leaves nothing
// behind.
import { describe, expect, it } from 'vitest';
import { ChaosRuns, TIMEOUT_MS } from '../support/chaos-runs.ts';

const runs = new ChaosRuns();

describe('npm run chaos', { timeout: TIMEOUT_MS }, () => {
  it('keeps what it has acknowledged while members are killed, paused and cut off', async () => {
    const args = ['--minutes', '0.05', '--seed', '7', '--faults', 'kill,pause,cut,reset'];
    const { code, output } = await runs.run(...args);
    expect(output).toMatch(/round 1 passed: [1-9]\d* commands acknowledged/);
    expect(output).toMatch(/^[1-9]\d* faults: /m);
    expect(code).toBe(0);
    expect(runs.left()).toEqual([]);
  });

  it('refuses a fault that there is not', async () => {
    const { code, output } = await runs.run('--faults', 'kill,flood');
    expect(output).toMatch(/there is no fault 'flood'\nnpm run chaos/);
    expect(code).toBe(2);
  });
});
