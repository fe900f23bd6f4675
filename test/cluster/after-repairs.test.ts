// A member whose state is damaged, and the entries that its repair leaves in the log.
import { defineMachine, RaftNode } from 'coxswain';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SupervisedMachine } from '../../src/machines/hosting/core/supervised-machine.ts';
import { releasing } from '../support/cluster/releasing.ts';

const Bank = defineMachine({
  state: () => ({ cents: 0, calls: 0 }),
  commands: { pay: (bank, cents) => (bank.cents += cents), idle: (bank) => ++bank.calls },
  queries: { balance: (bank) => bank.cents },
});

/** Pays 5, and then damages the state of the leader `a`, which applies each entry first. */
async function damageLeader({ box, lead, run }) {
  await lead('a');
  const apply = vi.spyOn(SupervisedMachine.prototype, 'apply');
  await run(box('a').pay(5));
  apply.mock.contexts[0].machine.state.cents = 666;
  apply.mockRestore();
  await run(box('a').idle());
}

test('an outvoted leader hands over, and answers no query until it is repaired', async () => {
  const cluster = await releasing(Bank);
  const { box, clock, failureOf, leaderId, run } = cluster;
  const { propose } = RaftNode.prototype;
  const spy = vi.spyOn(RaftNode.prototype, 'propose');
  onTestFinished(() => spy.mockRestore());
  spy.mockImplementation(function (command, options) {
    if (command.type === 'repair-machine') return Promise.reject(new Error('not yet'));
    return propose.call(this, command, options);
  });
  await damageLeader(cluster);
  await clock.advance(3000);
  expect(await leaderId()).not.toBe('a');
  expect(await failureOf(box('a').balance())).toMatchObject({ code: 'ERR_DIVERGED' });
  spy.mockRestore();
  await clock.advance(30_000);
  expect(await run(box('a').balance())).toBe(5);
});

test('a member with a new disk does not finish the repair of its predecessor', async () => {
  const cluster = await releasing(Bank);
  const { box, clock, crash, run, start } = cluster;
  const { propose } = RaftNode.prototype;
  const spy = vi.spyOn(RaftNode.prototype, 'propose');
  onTestFinished(() => spy.mockRestore());
  const sources: string[] = [];
  spy.mockImplementation(function (command, options) {
    const isFirstChunk = command.type === 'machine-chunk' && sources.push(this.id) === 1;
    return isFirstChunk ? new Promise(() => undefined) : propose.call(this, command, options);
  });
  await damageLeader(cluster);
  while (sources.length === 0) await clock.advance(10);

  const [source] = sources;
  await crash(source);
  await start(source, { emptyDisk: true, machines: { box: Bank } });
  await clock.advance(30_000);
  expect(sources.slice(1)).not.toContain(source);
  expect(await run(Promise.all([...'abc'].map((id) => box(id).balance())))).toEqual([5, 5, 5]);
});

test('a restarted member sends no state for a repair that it asked for earlier', async () => {
  const cluster = await releasing(Bank);
  const { box, clock, crash, leader, run, startWith } = cluster;
  const { propose } = RaftNode.prototype;
  const spy = vi.spyOn(RaftNode.prototype, 'propose');
  onTestFinished(() => spy.mockRestore());
  const [asked, chunks] = [[], []];
  spy.mockImplementation(function (command, options) {
    if (command.type === 'machine-chunk') chunks.push(command);
    const isFirstRepair = command.type === 'repair-machine' && asked.push(command) === 1;
    return isFirstRepair ? new Promise(() => undefined) : propose.call(this, command, options);
  });
  await damageLeader(cluster);
  while (asked.length === 0) await clock.advance(10);

  // The request reaches the log only after the crash, so the member does not find it on its disk.
  const [repair] = asked;
  await crash(repair.source);
  const { index } = await run((await leader()).node.propose(repair));
  await startWith(repair.source, Bank);
  await clock.advance(30_000);
  expect(chunks.filter((chunk) => chunk.repair === index)).toEqual([]);
  expect(await run(Promise.all([...'abc'].map((id) => box(id).balance())))).toEqual([5, 5, 5]);
});
