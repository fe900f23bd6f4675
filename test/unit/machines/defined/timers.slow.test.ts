// Timers of defined machines: on the machine alone, on nodes, in `openCluster` and in the testkit.

import {
  combineMachines,
  createMemoryCluster,
  defineMachine,
  partOf,
  replayMachine,
} from 'coxswain';
import { ManualClock, simulate, stateMachineSuite } from 'coxswain/testkit';
import { describe, expect, onTestFinished, test } from 'vitest';
import { createPrng, nextFloat } from '../../../../src/lib/prng.ts';
import { PendingTimers } from '../../../../src/machines/effects/timers.ts';
import { releasing } from '../../../support/cluster/releasing.ts';
import { testCluster } from '../../../support/cluster/test-cluster.ts';
import type { Untyped } from '../../../support/defined/bank.ts';
import {
  freeAddress,
  onManualClock,
  open,
  PATIENTLY,
  recordingLogger,
  tempFolder,
} from '../../../support/open-cluster/members.ts';

const alarmOf = (timers = {}, more = {}): Untyped =>
  defineMachine({
    state: (): unknown[] => [],
    commands: {
      set: (_, [ms, input, name = 'ring']: Untyped, { after }: Untyped) => after(ms, name, input),
      setMany(_, count: number, { after }) {
        for (let at = 0; at < count; at++) after(10, 'ring', at);
      },
      setFunction: (_, __, { after }) => after(1, 'ring', { list: [() => 1] }),
      cancel: (_, timer: number, { cancel }) => cancel(timer),
    },
    timers: {
      ring: (rung, input: unknown) => void rung.push(input),
      fail() {
        throw new Error('no bell');
      },
      ...timers,
    },
    queries: { rung: (rung) => rung },
    ...more,
  });
const Alarm = alarmOf();

const at = (timeMs: number) => ({ index: 1, term: 1, timeMs, machineVersion: 1, random: () => 0 });
const set = (machine, timeMs, ...input) => machine.apply(Alarm.call('set', input), at(timeMs))[1];

async function copyOf(machine, Machine = Alarm) {
  const bytes = Buffer.concat([...machine.snapshot()]);
  const copy = replayMachine(Machine);
  await copy.restore(
    (async function* () {
      for (let from = 0; from < bytes.length; from += 7) yield bytes.subarray(from, from + 7);
    })(),
  );
  return copy;
}

describe('the timers of a machine', () => {
  test('fire once, never early, by due time and then in the order of their creation', () => {
    const machine = replayMachine(Alarm);
    for (const [ms, name] of [
      [30, 'd'],
      [20, 'a'],
      [20, 'b'],
      [19.5, 'c'],
    ])
      set(machine, 100, ms, name);
    machine.tick(at(119));
    expect([machine.state, machine.nextDeadlineMs()]).toEqual([[], 120]);
    for (const timeMs of [500, 500]) machine.tick(at(timeMs));
    expect([machine.state, machine.nextDeadlineMs()]).toEqual([[...'abcd'], undefined]);
  });

  test('can be cancelled only while they are pending', () => {
    const machine = replayMachine(Alarm);
    const cancel = (timer) => machine.apply(Alarm.call('cancel', timer), at(5))[1];
    const [early, late] = [set(machine, 0, 5, 'early'), set(machine, 0, 9, 'late')];
    expect([early, late, late, undefined].map(cancel)).toEqual([false, true, false, false]);
    machine.tick(at(100));
    expect(machine.state).toEqual(['early']);
  });

  test('fire in bounded portions', () => {
    const machine = replayMachine(Alarm);
    machine.apply(Alarm.call('setMany', 2500), at(0));
    const counts = [1, 2, 3].map(() => machine.tick(at(10)) ?? machine.state.length);
    expect(counts).toEqual([1000, 2000, 2500]);
    expect(machine.state).toEqual([...Array(2500).keys()]);
  });

  test('are in the snapshot and the digest, and no id is given out twice', async () => {
    const machine = replayMachine(Alarm);
    const input = new Map([[1n, new Date(5)]]);
    set(machine, 0, 5, input);
    const copy = await copyOf(machine);
    expect(copy.digest()).toBe(machine.digest());
    for (const other of [
      [6, input],
      [5, 'other'],
      [5, input, 'fail'],
    ]) {
      const differing = replayMachine(Alarm);
      set(differing, 0, ...other);
      expect(differing.digest()).not.toBe(machine.digest());
    }
    copy.tick(at(5));
    expect(copy.state).toEqual([input]);
    expect(set(await copyOf(copy), 5, 1)).toBe(2);
  });

  test('get a copy of their input', () => {
    const Keeper = defineMachine({
      state: () => ({ item: { count: 1 }, seen: 0 }),
      commands: {
        go(state, _, { after }) {
          after(1, 'look', state.item);
          state.item.count = 2;
        },
      },
      timers: { look: (state, item: { count: number }) => (state.seen = item.count) },
    });
    const machine = replayMachine(Keeper);
    machine.apply(Keeper.call('go'), at(0));
    machine.tick(at(1));
    expect(machine.state.seen).toBe(1);
  });

  test('stay pending when the code lacks their function', async () => {
    const machine = replayMachine(alarmOf({ old() {} }));
    set(machine, 0, 5, 1, 'old');
    const copy = await copyOf(machine);
    expect(() => copy.tick(at(5))).toThrow("the timer 'old' is due, but this code lacks it");
    expect(copy.pendingTimers).toBe(1);
  });

  test('do not make an idle tick migrate the state, which earlier releases would not do', () => {
    const machine = replayMachine(
      alarmOf({}, { previous: Alarm, migrate: (rung) => void rung.push(2) }),
    );
    const digest = machine.digest();
    machine.tick({ ...at(5), machineVersion: 2 });
    expect(machine.digest()).toBe(digest);
    set(machine, 5, 1, 'due');
    machine.tick({ ...at(6), machineVersion: 2 });
    expect(machine.state).toEqual([2, 'due']);
  });

  test('are refused by the definition if they are async', () => {
    expect(() => alarmOf({ async late() {} })).toThrow(/timers\.late .*neither async/);
  });

  test('cannot be set through a context that was kept', () => {
    let kept: Untyped;
    const machine = replayMachine(alarmOf({ keep: (_, __, context) => (kept = context) }));
    set(machine, 0, 0, 0, 'keep');
    machine.tick(at(0));
    expect(() => kept.after(1, 'ring')).toThrow('outside of its command');
  });

  test('keep their order through random changes, also in a view that is read late', () => {
    const prng = createPrng(7);
    const draw = (below: number) => Math.floor(nextFloat(prng) * below);
    const timers = new PendingTimers();
    const model: { id: number; dueMs: number }[] = [];
    const change = () => {
      const dueMs = draw(50);
      if (draw(5) < 3 || model.length === 0) model.push({ id: timers.add(dueMs, 'a', 1), dueMs });
      else timers.delete(model.splice(draw(model.length), 1)[0].id);
    };
    for (let step = 0; step < 30_000; step++) change();
    const [view, digest] = [timers.view(), timers.digest];
    const expected = model.toSorted((one, other) => one.dueMs - other.dueMs).map(({ id }) => id);
    for (let step = 0; step < 1000; step++) change();
    const copy = new PendingTimers();
    for (const block of view) copy.load(block);
    expect([copy.digest, [...view].length > 1]).toEqual([digest, true]);
    const order = [];
    for (; copy.first; copy.delete(copy.first.id)) order.push(copy.first.id);
    expect([order, copy.heapBytes]).toEqual([expected, 0]);
  });
});

describe('timers on nodes', () => {
  async function start(stateMachine) {
    const clock = new ManualClock();
    const { lines, logger } = recordingLogger();
    const cluster: Untyped = await createMemoryCluster({ stateMachine, clock, logger });
    const settled = (promise) => clock.run<Untyped>(promise);
    onTestFinished(() => settled(cluster.close()));
    return { clock, cluster, lines, settled, leader: await settled(cluster.leader()) };
  }

  test('fire once on every member after the leader that set them is gone', async () => {
    const { clock, cluster, leader, settled } = await start(() => replayMachine(Alarm));
    await settled(Alarm.on(leader).set([5000, 'once']));
    await settled(leader.takeSnapshot());
    await settled(cluster.stop(leader.id));
    await clock.advance(4000);
    await settled(cluster.start(leader.id));
    const states = () => [...'abc'].map((id) => cluster.machine(id).state);
    expect(states()).toEqual([[], [], []]);
    await clock.advance(3000);
    expect(states()).toEqual([['once'], ['once'], ['once']]);
  });

  test('that throw are logged by the node, also in a combined machine', async () => {
    const stateMachine = () => combineMachines({ alarm: replayMachine(Alarm) }, [{ alarm: 1 }]);
    const { clock, leader, lines, settled } = await start(stateMachine);
    const alarm = Alarm.on(partOf(leader, 'alarm'));
    await settled(Promise.all([alarm.set([100, 1, 'fail']), alarm.set([100, 'next'])]));
    await clock.advance(1000);
    expect(await settled(alarm.rung())).toEqual(['next']);
    expect(lines).toEqual(Array(3).fill(expect.stringMatching(/timer threw.*no bell/)));
  });
});

describe('timers in openCluster', () => {
  const Alarm = alarmOf({});

  test.each([
    ['an unknown timer', 'set', [1, 0, 'rung'], /alarm\.set: .*name is 'rung'; accepted: ring/],
    ['a negative delay', 'set', [-1], /alarm\.set: .*delayMs is -1/],
    ['an endless delay', 'set', [Infinity], /alarm\.set: .*delayMs is Infinity/],
    ['a delay that is NaN', 'set', [Number.NaN], /alarm\.set: .*delayMs is NaN/],
    ['a delay as text', 'set', ['5'], /alarm\.set: .*delayMs is '5'/],
    ['an unsavable input', 'setFunction', 0, /input\.list\[0\]/],
    ['a name in place of an id', 'cancel', 'ring', /alarm\.cancel: .*timer is 'ring'/],
  ])('%s gives a typed error, and the machine goes on', async (_, call, input, message) => {
    const { cluster, settled }: Untyped = await onManualClock(0, { machines: { alarm: Alarm } });
    const error = await settled(cluster.machines.alarm[call](input).catch((thrown) => thrown));
    expect(error.message).toMatch(message);
    expect(error.code).toBe(call === 'setFunction' ? 'ERR_COMMAND_ENCODING' : 'ERR_INVALID_OPTION');
    expect(await settled(cluster.machines.alarm.set([1]))).toBe(1);
  });

  test('one that throws is logged with its machine, and is not repeated', async () => {
    const { clock, cluster, lines, settled }: Untyped = await onManualClock(0, {
      machines: { alarm: Alarm },
    });
    await settled(cluster.machines.alarm.set([100, 1, 'fail']));
    await clock.advance(3000);
    const { applied } = cluster.node.status();
    await clock.advance(5000);
    expect(cluster.node.status().applied).toBe(applied);
    expect(lines).toEqual([
      expect.stringMatching(/timer 'fail' of the machine 'alarm'.*no bell/),
      expect.stringContaining('dead letters'),
    ]);
  });

  test('a migration may set one', async () => {
    const migrate = (_, __, { after }) => void after(100, 'ring', 'migrated');
    const { box, clock, deploy, run } = await releasing(Alarm, { size: 1 });
    await deploy('a', alarmOf({}, { previous: Alarm, migrate }));
    await clock.advance(3000);
    expect(await run(box('a').rung())).toEqual(['migrated']);
  });

  test('they survive a restart, a year is not too long, and an edit is named', async () => {
    const [data, members] = [tempFolder(), `a=${await freeAddress()}`];
    const first: Untyped = await open({ data, members, machines: { alarm: Alarm } });
    await first.machines.alarm.set([365 * 86_400_000, 'next year']);
    await first.machines.alarm.set([300, 'soon']);
    await first.close();
    const { lines, logger } = recordingLogger();
    const alarm = alarmOf({ fail() {} });
    const second: Untyped = await open({
      data,
      members,
      logger,
      machines: { alarm },
    });
    await expect.poll(() => second.machines.alarm.rung(), PATIENTLY).toEqual(['soon']);
    expect(await second.machines.alarm.cancel(1)).toBe(true);
    expect(lines).toEqual([]);
  });
});

describe('timers on three members and a worker', () => {
  const ring = (rung, input, { timeMs }) => void rung.push([input, timeMs]);
  const machines = { alarm: alarmOf({ ring }) };

  test('fire once, in order and in time, after the leader has crashed', async () => {
    const { clock, crash, processOf, run, start }: Untyped = await testCluster({ machines });
    const { alarm } = processOf('w1').machines;
    const dueMs = clock.wallMs() + 9000;
    const set = (id, lateMs, name) =>
      run(processOf(id).machines.alarm.set([dueMs + lateMs - clock.wallMs(), name]));
    await set('a', 500, 'last');
    await set('w1', 0, 'first');
    await set('b', 0, 'second');
    await crash('a');
    await clock.advance(4000);
    await run((await start('a')).ready());
    await clock.advance(dueMs - 2000 - clock.wallMs());
    const { last } = processOf('c').node.status();
    await clock.advance(1990);
    expect(processOf('c').node.status().last).toBe(last);
    await clock.advance(1000);
    const rung = await run(alarm.rung());
    expect(rung.map(([name, timeMs]) => [name, Math.floor((timeMs - dueMs) / 100)])).toEqual([
      ['first', 0],
      ['second', 0],
      ['last', 5],
    ]);
    for (const id of 'abc') {
      const own = processOf(id).machines.alarm.rung(undefined, { consistency: 'local' });
      expect(await run(own)).toEqual(rung);
    }
  });

  test('count the time for which all members were down', async () => {
    const { clock, crash, processOf, run, start }: Untyped = await testCluster({ machines });
    const dueMs = clock.wallMs() + 60_000;
    await run(processOf('w1').machines.alarm.set([60_000, 'late']));
    for (const id of 'abc') await crash(id);
    await clock.advance(45_000);
    for (const id of 'abc') await start(id);
    const rung = () => run(processOf('b').machines.alarm.rung());
    await clock.advance(dueMs - 100 - clock.wallMs());
    expect(await rung()).toEqual([]);
    await clock.advance(200);
    expect(await rung()).toHaveLength(1);
  });

  test('fire in portions of 1,000', async () => {
    const alarm = alarmOf({});
    const { clock, members, run }: Untyped = await testCluster({ machines: { alarm }, size: 1 });
    const { rung, setMany } = members[0].machines.alarm;
    await run(setMany(2001));
    const counts = [];
    members[0].node.on('committed', () => {
      counts.push(rung(undefined, { consistency: 'local' }).then(({ length }) => length));
    });
    await clock.advance(1000);
    const seen = new Set([0, ...(await Promise.all(counts))]);
    expect([...seen]).toEqual([0, 1000, 2000, 2001]);
  });

  test('fill the quota, and still fire', async () => {
    const Counter = alarmOf({ ring: (rung) => void rung.push(1) });
    const options = { machines: { alarm: Counter }, size: 1, memoryBytes: 16 * 1024 * 1024 };
    const { clock, run, workers }: Untyped = await testCluster(options);
    const { alarm } = workers[0].machines;
    let count = 0;
    const fill = async () => {
      for (; count < 200; count++) {
        await run(alarm.set([5000, `${count}`.padEnd(100_000, 'x')]));
        await clock.advance(100);
      }
    };
    await expect(fill()).rejects.toThrow(/quota/);
    await clock.advance(6000);
    expect(await run(alarm.rung())).toHaveLength(count);
  });
});

describe('the testkit', () => {
  const commands = [Alarm.call('set', [20, 'a']), Alarm.call('setMany', 1200)];
  const Clocked = alarmOf({ ring: (rung) => rung.push(Math.random()) });
  const failures = async (Machine) => {
    const cases = stateMachineSuite(() => replayMachine(Machine), { commands });
    const results = await Promise.allSettled(cases.map(({ run }) => run()));
    return results.filter(({ status }) => status === 'rejected').length;
  };

  test('runs timers in its suite', async () => {
    expect(await failures(Alarm)).toBe(0);
    expect(await failures(Clocked)).toBeGreaterThan(0);
  });

  test('runs timers in its simulator', () => {
    const run = (Machine, invariant?) => {
      const workload = { next: () => commands[0] };
      return simulate({
        machine: () => replayMachine(Machine),
        workload,
        invariant,
        seed: 1,
        members: 3,
      });
    };
    expect(run(Alarm).violation).toBeUndefined();
    expect(run(Clocked).violation).toBeDefined();
    expect(run(Alarm, ({ state }) => state.length === 0).violation).toBeDefined();
  });
});
