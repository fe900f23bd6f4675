// What a repair leaves behind: results in the table of sessions, and its entries in the log.
import { defineMachine, RaftNode } from 'coxswain';
import { expect, onTestFinished, test, vi } from 'vitest';
import { releasing } from '../support/cluster/releasing.ts';

const bankWith = (rate) =>
  defineMachine({
    state: () => ({ cents: 0 }),
    commands: { pay: (bank, cents) => (bank.cents += cents * rate) },
    queries: { balance: (bank) => bank.cents },
  });
const Bank = bankWith(1);

test('a repaired leader answers no repeat with a result from its wrong state', async () => {
  const { box, clock, deploy, lead, member, run, said } = await releasing(Bank);
  await deploy('a', bankWith(2));
  await lead('c');
  const { relay } = member('b').node;
  const session = await run(relay.open({}));
  const send = async (sequence, command) =>
    (await run(relay.propose({ session, sequence, floor: 0 }, command, {}))).result;
  const pay = { type: 'machine', machine: 'box', call: Bank.call('pay', 5) };
  const write = {
    type: 'write',
    writes: [{ namespace: 'other', key: 'k', value: Uint8Array.of(1) }],
  };
  const written = await send(1, write);
  const paid = await send(2, pay);
  await clock.advance(5000);
  expect(said(/has taken the state/)).toHaveLength(1);

  await lead('a');
  expect(await run(box('a').balance())).toBe(5);
  expect(await send(2, pay)).toEqual([2, 'result', expect.stringContaining('differed'), true]);
  expect(await send(1, write)).toEqual(written);
  await lead('b');
  expect(await send(2, pay)).toEqual(paid);
});

test('a member with a new disk does not finish the repair of its predecessor', async () => {
  const { box, clock, crash, deploy, lead, run, start } = await releasing(Bank);
  const { propose } = RaftNode.prototype;
  const spy = vi.spyOn(RaftNode.prototype, 'propose');
  onTestFinished(() => spy.mockRestore());
  const sources: string[] = [];
  spy.mockImplementation(function (command, options) {
    const isFirstChunk = command.type === 'machine-chunk' && sources.push(this.id) === 1;
    return isFirstChunk ? new Promise(() => undefined) : propose.call(this, command, options);
  });
  await deploy('a', bankWith(2));
  await lead('c');
  await run(box('c').pay(5));
  while (sources.length === 0) await clock.advance(10);

  const [source] = sources;
  await crash(source);
  await start(source, { emptyDisk: true, machines: { box: bankWith(3) } });
  await clock.advance(30_000);
  expect(sources.slice(1)).not.toContain(source);
  expect(await run(Promise.all([...'abc'].map((id) => box(id).balance())))).toEqual([5, 5, 5]);
});

test('a restarted member sends no state for a repair that it asked for earlier', async () => {
  const { box, clock, crash, deploy, lead, leader, run, startWith } = await releasing(Bank);
  const { propose } = RaftNode.prototype;
  const spy = vi.spyOn(RaftNode.prototype, 'propose');
  onTestFinished(() => spy.mockRestore());
  const [asked, chunks] = [[], []];
  spy.mockImplementation(function (command, options) {
    if (command.type === 'machine-chunk') chunks.push(command);
    const isFirstRepair = command.type === 'repair-machine' && asked.push(command) === 1;
    return isFirstRepair ? new Promise(() => undefined) : propose.call(this, command, options);
  });
  await deploy('a', bankWith(2));
  await lead('c');
  await run(box('c').pay(5));
  while (asked.length === 0) await clock.advance(10);

  // The request reaches the log only after the crash, so the member does not find it on its disk.
  const [repair] = asked;
  await crash(repair.source);
  const { index } = await run((await leader()).node.propose(repair));
  await startWith(repair.source, bankWith(3));
  await clock.advance(30_000);
  expect(chunks.filter((chunk) => chunk.repair === index)).toEqual([]);
  expect(await run(Promise.all([...'abc'].map((id) => box(id).balance())))).toEqual([5, 5, 5]);
});
