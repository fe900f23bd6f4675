// Real processes fill a store until it refuses. A second process with as much memory then opens the
// folder, installs a snapshot beside its state, and makes room.
import { execFile } from 'node:child_process';
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { expect, onTestFinished, test } from 'vitest';

const program = fileURLToPath(new URL('../../support/kv/filled-member.ts', import.meta.url));

async function fillAndRecover(heapMib: number, options: object) {
  const folder = await mkdtemp(join(tmpdir(), 'small-memory-'));
  onTestFinished(() => rm(folder, { recursive: true }));
  const run = async (role: string) => {
    const args = [`--max-old-space-size=${heapMib}`, '--import', 'tsx', program];
    const given = JSON.stringify({ ...options, folder, role });
    return JSON.parse((await promisify(execFile)(process.execPath, [...args, given])).stdout);
  };
  const [filled, recovered] = [await run('fill'), await run('recover')];
  expect(recovered).toMatchObject({ keys: filled.keys, isWritable: true });
  return { ...filled, peakMib: Math.max(filled.peakMib, recovered.peakMib) };
}

test('leased keys are refused before they fill a heap that the host uses, too', async () => {
  const { keys, refusal } = await fillAndRecover(96, { kind: 'leased', hostMib: 40 });
  expect(refusal).toMatch(/^ERR_QUOTA_EXCEEDED .*'heap'.*--max-old-space-size/);
  // Beside a small host, the quota would have room for over 100,000 keys.
  expect(keys).toBeGreaterThan(25_000);
  expect(keys).toBeLessThan(90_000);
}, 120_000);

test('short values are refused before the process outgrows its container', async () => {
  const options = { kind: 'short', containerMib: 384 };
  const { keys, peakMib, refusal } = await fillAndRecover(256, options);
  expect(refusal).toMatch(/^ERR_QUOTA_EXCEEDED .*'memory'/);
  expect(keys).toBeGreaterThan(30_000);
  expect(peakMib).toBeLessThan(384);
}, 120_000);
