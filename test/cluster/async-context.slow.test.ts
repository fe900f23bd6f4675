// No function of the host sees the AsyncLocalStorage context of an unrelated request.
import { AsyncLocalStorage } from 'node:async_hooks';
import { defineMachine } from 'coxswain';
import { expect, onTestFinished, test } from 'vitest';
import { HostEmitter } from '../../src/host/index.ts';
import { Total } from '../support/open-cluster/hand-written.ts';
import { onManualClock } from '../support/open-cluster/members.ts';

function contexts() {
  const storage = new AsyncLocalStorage();
  onTestFinished(() => storage.disable());
  const seen = new Set();
  const note = (name) => () => Boolean(seen.add(`${name}: ${storage.getStore()}`));
  return { storage, note, seen };
}

test('a machine runs in an empty context', async () => {
  const { note, seen, storage } = contexts();
  const go = (state, _, { after, enqueue }) => {
    note('command')();
    after(state.n++, 'ring');
    enqueue('mail', true);
    enqueue('mail', false);
  };
  const box = defineMachine({
    constraints: { n: note('rule') },
    invariants: { all: note('rule') },
    state: () => ({ n: 0 }),
    commands: { go, enter: () => storage.enterWith('an earlier command') },
    queries: { ask: note('query') },
    timers: { ring: note('timer') },
    outbox: { mail: { attempts: 1, done: note('done'), failed: note('failed') } },
  });
  const byHand = () => Object.assign(new Total(), { apply: note('apply') });
  await storage.run('request', async () => {
    const { clock, cluster, settled } = await onManualClock(0, { machines: { box, byHand } });
    cluster.consume('box', 'mail', (works) => works || Promise.reject(new Error('down')));
    for (const name of ['enter', 'go', 'ask']) await settled(cluster.machines.box[name]());
    for (const n of [1, 2]) await settled(cluster.machines.byHand.propose(n));
    await clock.advance(1000);
    expect(storage.getStore()).toBe('request');
  });
  const names = ['command', 'query', 'timer', 'done', 'failed', 'apply', 'rule'];
  expect(seen).toEqual(new Set(names.map((name) => `${name}: undefined`)));
});

test('each callback runs in the context that has registered it', async () => {
  const { note, seen, storage } = contexts();
  const box = defineMachine({
    strict: true,
    state: () => ({ n: 0 }),
    commands: { go: (state, _, { enqueue }) => enqueue('mail', state.n++) },
    queries: { n: ({ n }) => n },
    outbox: { mail: {} },
  });
  const { clock, cluster, settled } = await onManualClock(0, { machines: { box } });
  const live = await settled(cluster.live('flags'));
  const emitter = new HostEmitter();
  const transact = (call) =>
    cluster.transaction(async (tx) => {
      call();
      await tx.get('flags', 'a');
      tx.set('flags', 'a', 1);
    });
  const registrations = {
    handler: (call) => cluster.consume('box', 'mail', call),
    job: (call) => cluster.every('job', 1000, call),
    live: (call) => live.on('change', call),
    node: (call) => cluster.node.on('snapshot', call),
    once: (call) => emitter.once('event', call),
    added: (call) => emitter.addListener('event', call),
    leader: (call) => cluster.node.whileLeader(async () => call()),
    lock: (call) => cluster.locks.run('lock', call),
    waitingLock: (call) => cluster.locks.run('lock', call),
    transaction: transact,
    rivalTransaction: transact,
    async watcher(call) {
      for await (const n of cluster.machines.box.n.watch()) if (call() && n > 0) return;
    },
  };
  for (const [name, add] of Object.entries(registrations)) storage.run(name, add, note(name));
  await storage.run('request', async () => {
    await clock.advance(1000);
    emitter.emit('event');
    await settled(cluster.machines.box.go());
    await settled(cluster.node.takeSnapshot());
    await clock.advance(2000);
  });
  expect(seen).toEqual(new Set(Object.keys(registrations).map((name) => `${name}: ${name}`)));
});
