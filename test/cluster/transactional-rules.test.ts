// Rules of transactional machines that a simulation rarely needs, since other rules cover them.
import { defineMachine, RaftNode } from 'coxswain';
import { afterEach, expect, test, vi } from 'vitest';
import { MessageStore } from '../../src/machines/effects/outbox/message-store.ts';
import { addMessage } from '../../src/machines/effects/outbox/outbox.ts';
import { SupervisedMachine } from '../../src/machines/hosting/core/supervised-machine.ts';
import { VersionStage } from '../../src/machines/hosting/core/version-stages.ts';
import { ReceivedState } from '../../src/machines/hosting/state/received-state.ts';
import { StartGate } from '../../src/machines/hosting/supervision/start-gate.ts';
import { RETURNED, STALE } from '../../src/machines/index.ts';
import { UndoLog } from '../../src/machines/values/undo-log.ts';
import { clusterWorld } from '../support/cluster/cluster-world.ts';
import { releasing } from '../support/cluster/releasing.ts';

const tillWith = (more) =>
  defineMachine({
    state: () => ({ sum: 0 }),
    commands: {
      pay: (till, cents) => (till.sum += cents),
      begin: (_, __, { after }) => after(50, 'count'),
    },
    timers: { count: (till, _, { after }) => after(50, 'count', ++till.sum) },
    queries: { sum: (till) => till.sum },
    ...more,
  });
const Logged = tillWith({});
const Moved = tillWith({ previous: Logged, transactional: true });
const entryAt = (index) => ({ index, term: 1, timeMs: 0, machineVersion: 1, random: () => 0 });

afterEach(() => vi.restoreAllMocks());

test('a change set is refused behind other changes than it has seen, even if as many', () => {
  const Till = tillWith({ transactional: true });
  const [deposed, other] = [Till.create(), Till.create()];
  deposed.apply(Till.call('pay', 100), entryAt(5));
  other.apply(Till.call('pay', 1), entryAt(6));
  const set = deposed.record(Till.call('pay', 10), entryAt(7));
  expect(other.commit(set, entryAt(7))).toEqual(STALE);
  expect(deposed.commit(set, entryAt(7))).toEqual([RETURNED, 110]);
  expect([other.state, deposed.state]).toEqual([{ sum: 1 }, { sum: 110 }]);
});

test('messages keep their order when the end of one is undone', () => {
  const store = new MessageStore();
  for (const id of 'abc') addMessage(store, entryAt(1), id, { name: 'mail', input: id }, 1);
  const before = Buffer.concat([...store.view()]);
  const undo = new UndoLog();
  store.undo = undo;
  store.delete(1);
  undo.rollBackTo(0);
  expect(Buffer.concat([...store.view()])).toEqual(before);
});

test.each([
  ['a second time', { pause: 7, part: 0 }],
  ['for an earlier pause', { pause: 3, part: 1 }],
])('a chunk that is logged %s is ignored', (_, stray) => {
  const add = vi.spyOn(ReceivedState.prototype, 'add').mockImplementation(() => undefined);
  const stage = new VersionStage({}, entryAt(7), Moved.create(), { clock: { now: () => 0 } });
  stage.add({ pause: 7, part: 0, bytes: 'first' });
  stage.add({ ...stray, bytes: 'stray' });
  stage.add({ pause: 7, part: 1, bytes: 'second' });
  expect(add.mock.calls.flat()).toEqual(['first', 'second']);
});

test('no command runs while its machine is busy, as with an encoding, but keys go on', async () => {
  const pay = vi.fn((till, cents) => (till.sum += cents));
  const Till = tillWith({ transactional: true, commands: { pay } });
  const { box, member, run } = await releasing(Till, { size: 1 });
  const apply = vi.spyOn(SupervisedMachine.prototype, 'apply');
  await run(box('a').pay(1));
  let goOn: () => void;
  void apply.mock.contexts[0].betweenSteps(() => new Promise((resolve) => (goOn = resolve)));
  const paid = box('a').pay(2);
  await run(member('a').keys('flags').set('on', true));
  expect(pay).toHaveBeenCalledTimes(1);
  goOn();
  expect(await run(paid)).toBe(3);
});

test('a call runs if only a call that is not committed yet has kept its session open', async () => {
  const node = { sessions: { idleMs: 300 } };
  const cluster = await releasing(tillWith({ transactional: true }), { node });
  const { box, clock, heal, isolate, run } = cluster;
  await run(box('a').pay(1));
  isolate('a');
  await clock.advance(200);
  const first = box('a').pay(2);
  await clock.advance(200);
  const second = box('a').pay(4);
  await clock.advance(10);
  heal();
  expect(await run(Promise.all([first, second]))).toEqual([3, 7]);
});

test('a new leader runs a call only after it has applied the calls of the old leader', async () => {
  const { clock, run, startAll, world } = await clusterWorld();
  await startAll(() => ({ till: tillWith({ transactional: true }) }));
  const pay = (id, cents) => world.running.get(id).cluster.machines.till.pay(cents);
  const statusOf = (id) => world.running.get(id).cluster.node.status();
  // Opening a session later would make the calls wait for a commit.
  for (const id of 'abc') await run(pay(id, 1));
  await clock.advance(1000);
  const leader = world.leader().id;
  const followers = [...'abc'].filter((id) => id !== leader);
  const { last } = statusOf(leader);
  world.network.delayMs = [10, 10];
  pay(leader, 10).catch(() => undefined);
  await clock.until(() => followers.every((id) => statusOf(id).last > last));
  world.crash(leader);
  expect(followers.map(statusOf)).toMatchObject([{ applied: last }, { applied: last }]);
  await clock.until(() => world.leader() !== undefined);
  expect(await run(pay(world.leader().id, 100))).toBe(113);
});

test('a caller gets no error that was caused by changes that are never committed', async () => {
  const claim = (till, owner) => {
    if (till.owner !== '') throw new Error(`taken by ${till.owner}`);
    till.owner = owner;
  };
  const Till = defineMachine({
    transactional: true,
    state: () => ({ owner: '' }),
    commands: { claim },
  });
  const { box, clock, heal, isolate, leaderId, run } = await releasing(Till);
  // This call opens the session, which needs a majority.
  await run(box('a').claim(''));
  isolate('a');
  const errors = [];
  for (const owner of ['Ann', 'Ben']) {
    errors.push(
      box('a')
        .claim(owner)
        .catch(({ message }) => message),
    );
    await clock.advance(100);
  }
  await run(box(await leaderId()).claim('Zoe'));
  heal();
  expect(await run(Promise.all(errors))).toEqual(['taken by Zoe', 'taken by Zoe']);
});

/** Lets `intercept` propose the commands of this type. */
function onProposal(type, intercept) {
  const { propose } = RaftNode.prototype;
  vi.spyOn(RaftNode.prototype, 'propose').mockImplementation(function (command, options) {
    const send = () => propose.call(this, command, options);
    return command.type === type ? intercept(send, this) : send();
  });
}

test.each([
  ['legacy', Logged],
  ['transactional', tillWith({ transactional: true })],
])('a call of a %s machine right behind a pause waits for the next version', async (_, Till) => {
  const { clock, deploy, run } = await releasing(Till, { size: 1 });
  // Just after a start, this gate would hold the call as well.
  vi.spyOn(StartGate.prototype, 'holds').mockReturnValue(false);
  let paid: Promise<{ result: unknown }>;
  onProposal('pause-machine', (send, node) => {
    const paused = send();
    paid = node.propose({ type: 'machine', machine: 'box', call: Till.call('pay', 5) });
    return paused;
  });
  await deploy(
    'a',
    tillWith({ previous: Till, transactional: true, migrate: (till) => ({ ...till }) }),
  );
  await clock.until(() => paid !== undefined);
  expect((await run(paid)).result).toEqual([RETURNED, 5]);
});

test('a tick for the keys fires no timer of a paused machine', async () => {
  const { box, clock, deploy, member, run } = await releasing(Logged, { size: 2 });
  let goOn: () => void;
  onProposal('version-chunk', (send) => new Promise((resolve) => (goOn = resolve)).then(send));
  await run(box('a').begin());
  await deploy('ba', Moved);
  await clock.until(() => goOn !== undefined);
  const paused = await run(box('a').sum());
  await run(member('a').keys('flags').grant(1000));
  await clock.advance(2000);
  expect(await run(box('a').sum())).toBe(paused);
  vi.restoreAllMocks();
  goOn();
  await clock.advance(500);
  expect(await run(box('a').sum())).toBeGreaterThan(paused);
});

test('a snapshot that is asked for between two chunks waits for the version', async () => {
  const { box, clock, crash, deploy, member, run, said, start } = await releasing(Logged);
  let goOn: () => void;
  onProposal('version-chunk', (send) => new Promise((resolve) => (goOn = resolve)).then(send));
  await deploy('abc', Moved);
  await clock.until(() => goOn !== undefined);
  const taken = member('c').node.takeSnapshot();
  await clock.advance(200);
  vi.restoreAllMocks();
  goOn();
  await run(taken);
  await run(box('a').pay(5));
  await crash('c');
  await start('c');
  expect(await run(box('c').sum())).toBe(5);
  expect(said(/differs|suspended/)).toEqual([]);
});
