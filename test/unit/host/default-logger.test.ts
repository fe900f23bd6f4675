import { afterEach, expect, test, vi } from 'vitest';
import { guardLogger, HostMistakes } from '../../../src/host/index.ts';
import { createMemoryCluster } from '../../../src/index.ts';
import { KvMachine } from '../../../src/kv/index.ts';
import { scheduleBackups } from '../../../src/maintenance/index.ts';

afterEach(() => void vi.restoreAllMocks());

function printed() {
  const lines: string[] = [];
  vi.spyOn(process.stderr, 'write').mockImplementation((line) => lines.push(String(line)) > 0);
  return lines;
}

test('without a logger, warnings and errors are printed, and routine messages are not', () => {
  const lines = printed();
  for (const level of ['debug', 'info', 'warn', 'error'] as const) {
    guardLogger(undefined)[level]({ peer: 'b' }, level);
  }
  expect(lines).toEqual(['coxswain: warn (peer: b)\n', 'coxswain: error (peer: b)\n']);
});

test('without a logger, a repeated mistake of the host is one warning of the process', () => {
  const lines = printed();
  const warned = vi.spyOn(process, 'emitWarning').mockImplementation(() => undefined);
  const mistakes = new HostMistakes(guardLogger(undefined));
  for (const _ of [1, 2]) mistakes.tell('a listener threw', new Error('oops'));
  expect([lines.length, warned.mock.calls.length]).toEqual([0, 1]);
});

test('a backup schedule without a logger prints why a backup has failed', async () => {
  const lines = printed();
  const put = () => Promise.reject(new Error('access denied'));
  const to = { list: async () => [], remove: async () => undefined, put };
  const stateMachine = () => KvMachine.create();
  await using cluster = await createMemoryCluster({ size: 1, stateMachine });
  const node = await cluster.leader();
  const backups = scheduleBackups({ node, to, everyMs: 1000, keep: 2 });
  node.whileLeader((leadership) => backups.run(leadership)).catch(() => undefined);
  await expect.poll(() => lines.join('')).toContain('access denied');
});
