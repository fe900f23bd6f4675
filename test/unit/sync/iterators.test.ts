// Iteration over a history or over conflicts can be stopped, even while a read is pending.
import type { KvProposer } from 'coxswain/kv';
import { ConflictStore, VersionManager } from 'coxswain/sync';
import { expect, test } from 'vitest';

test('return() ends a history or a list of conflicts that still waits for a read', async () => {
  const signals: (AbortSignal | undefined)[] = [];
  const proposer: KvProposer = {
    propose: () => Promise.reject(new Error('nobody writes here')),
    read: (_query, options) => {
      signals.push(options?.signal);
      return new Promise((_resolve, reject) => {
        options?.signal?.addEventListener('abort', () => reject(new Error('aborted')));
      });
    },
  };
  const options = { proposer, namespace: 'n' };
  const history = new VersionManager(options).getVersionHistory('a');
  const conflicts = new ConflictStore(options).list();
  for (const each of [history, conflicts]) {
    const next = each.next();
    await new Promise(setImmediate);
    expect(await each.return()).toEqual({ done: true, value: undefined });
    expect(await next).toEqual({ done: true, value: undefined });
  }
  expect(signals.map((signal) => signal?.aborted)).toEqual([true, true]);
});
