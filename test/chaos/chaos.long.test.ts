// Real processes under fire for longer: what is planted is found, and no process is left over.
import { execFile, spawn, spawnSync } from 'node:child_process';
import { promisify } from 'node:util';
import { describe, expect, it, vi } from 'vitest';
import { ChaosRuns, PROGRAM, TIMEOUT_MS } from '../support/chaos-runs.ts';
import { REPOSITORY } from '../support/gates/temp-package.ts';

const runs = new ChaosRuns();
const canIsolate =
  spawnSync('unshare', ['--net', 'sh', '-c', 'ip link && nft list ruleset']).status === 0;

describe('npm run chaos', { timeout: TIMEOUT_MS }, () => {
  it('keeps what it has acknowledged under some seconds of faults', async () => {
    const args = ['--minutes', '0.1', '--seed', '7', '--faults', 'kill,pause,cut,reset'];
    const { code, output } = await runs.run(...args);
    expect(output).toMatch(/round 1 passed: [1-9]\d* commands acknowledged/);
    expect(code).toBe(0);
    expect(runs.left()).toEqual([]);
  });

  it.each([
    ['lost-write', /FOUND \d+ acknowledged commands are lost/],
    ['stale-read', /FOUND register .*: no order explains/],
  ])('finds the canary %s, and keeps the folders', async (canary, found) => {
    const { code, output } = await runs.run(
      '--minutes',
      '0.05',
      '--faults',
      'cut',
      '--canary',
      canary,
    );
    expect(output).toMatch(found);
    expect(output).toContain(runs.left()[0]);
    expect(code).toBe(1);
  });

  it('takes its members with it when it is killed', async () => {
    const args = ['--import', 'tsx', PROGRAM, '--faults', 'pause'];
    const run = spawn(process.execPath, args, { cwd: REPOSITORY });
    let output = '';
    run.stdout.on('data', (text) => (output += text));
    await vi.waitFor(() => expect(output).toContain('paused'), TIMEOUT_MS);
    run.kill('SIGKILL');
    await vi.waitFor(async () => {
      const { stdout } = await promisify(execFile)('ps', ['-eo', 'args']);
      expect(stdout).not.toContain(`${runs.folder}/coxswain-chaos-`);
    }, TIMEOUT_MS);
    expect(runs.left()).toEqual([]);
  });
});

describe('npm run chaos -- --shared', { timeout: TIMEOUT_MS }, () => {
  const storm = ['--shared', '--minutes', '0.01', '--seed', '1', '--faults', 'kill-holder'];

  it('finds nothing when the holder is killed', async () => {
    const { code, output } = await runs.run(...storm);
    expect(output).toMatch(/^[2-9] takeovers/m);
    expect([code, runs.left()]).toEqual([0, []]);
  });

  it('finds a write that was confirmed and not applied', async () => {
    const { code, output } = await runs.run(...storm, '--canary', 'lost-write');
    expect(output).toMatch(/^FOUND \d+ acknowledged commands are lost/m);
    expect(code).toBe(1);
  });
});

describe('clients over HTTP, with real processes', { timeout: TIMEOUT_MS }, () => {
  it('have their locks checked: two holders are found, and nothing else', async () => {
    if (!canIsolate) console.warn('--namespaces needs root and nftables; trying --http instead');
    const mode = canIsolate ? '--namespaces' : '--http';
    const storm = ['--minutes', '0.01', '--seed', '3', '--faults', 'loss,reset'];
    const { code, output } = await runs.run(mode, ...storm, '--canary', 'split-lock');
    expect(output.match(/^FOUND.*/gm)).toEqual([expect.stringMatching(/lock .*no order explains/)]);
    expect(code).toBe(1);
  });
});
