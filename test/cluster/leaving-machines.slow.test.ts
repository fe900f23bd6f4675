// A build may lack a defined machine, and an operator may remove that machine for good.
import { defineMachine, LargeMap } from 'coxswain';
import { expect, test } from 'vitest';
import { withKeysVersion } from '../support/cluster/earlier-keys.ts';
import { operated } from '../support/cluster/operated.ts';
import { expectAlert, metricsPage } from '../support/scrapes.ts';

const meter = defineMachine({ state: () => ({ used: 0 }), commands: { use: (it) => ++it.used } });
const trials = defineMachine({
  state: () => ({ codes: new LargeMap([], { indexes: { plan: 'plan' } }), expired: 0 }),
  commands: {
    add: ({ codes }, code) => codes.set(code, { plan: 'free' }).size,
    expireIn: (_, ms, { after }) => void after(ms, 'expire'),
    mail: (_, to, { enqueue }) => void enqueue('mail', to),
  },
  timers: { expire: (it) => void it.expired++ },
  outbox: { mail: {} },
  queries: {
    free: ({ codes }) => codes.count({ index: 'plan', equals: 'free' }),
    expired: ({ expired }) => expired,
  },
});
const BOTH = { meter, trials };
const RETIRED = { meter, trials: null };
const UNSUPPORTED = { code: 'ERR_VERSION_UNSUPPORTED' };

test.each([
  ['another machine', { meter }],
  ['no machine', {}],
])('a build with %s keeps the data and the timers for a later build', async (_, earlier) => {
  const { at, clock, deploy, failureOf, health, run, world } = await operated(earlier);
  await deploy('abc', { ...earlier, trials });
  await run(at('a').machines.trials.add('x'));
  await run(at('a').machines.trials.expireIn(120_000));
  await deploy('abc', earlier);
  await run(world.start('w1', { trials }));
  for (const call of ['add', 'free']) {
    const error = await failureOf(at('w1').machines.trials[call]('y'));
    expect(error).toMatchObject({ ...UNSUPPORTED, message: expect.stringContaining('is kept') });
  }
  await clock.advance(180_000);
  // Only the members without the code hand the data on.
  for (const id of 'abc') await deploy(id, earlier, { emptyDisk: true });
  for (const id of 'abc') expect(health(id).reasons).toEqual(['machine-missing']);
  await expectAlert('machine-missing', metricsPage(at('a')));
  await deploy('abc', { ...earlier, trials });
  expect(await run(at('w1').machines.trials.free())).toBe(1);
  expect(await run(at('b').machines.trials.expired())).toBe(1);
  for (const id of 'abc') expect(health(id).reasons).toEqual([]);
});

test('the member that has the code leads, and no call fails meanwhile', async () => {
  const { at, clock, deploy, lead, lines, run, world } = await operated(BOTH);
  await run(at('c').machines.trials.add('first'));
  await deploy('ab', { meter });
  expect(world.leader().id).toBe('c');
  await run(world.start('w1', BOTH));
  expect(await run(at('w1').machines.trials.free())).toBe(1);
  await lead('a');
  const added = ['c', 'w1'].map((id) => at(id).machines.trials.add(id));
  expect((await run(Promise.all(added))).sort()).toEqual([2, 3]);
  await clock.advance(5000);
  expect(world.leader().id).toBe('c');
  expect(lines.join()).not.toMatch(/diverged|suspended/);
  await deploy('c', { meter });
  await deploy('a', BOTH);
  expect(await run(at('a').machines.trials.free())).toBe(3);
});

test('members that each lack another machine do not hand over in turn', async () => {
  const { at, clock, deploy, run } = await operated(BOTH);
  await run(Promise.all([at('a').machines.meter.use(), at('a').machines.trials.add('x')]));
  await deploy('a', { trials });
  await deploy('bc', { meter });
  const { term } = at('a').node.status();
  await clock.advance(30_000);
  expect(at('a').node.status().term).toBe(term);
});

test('a hand-written machine is still required, also as null', async () => {
  const total = () => ({ apply: () => 1, snapshot: () => new Uint8Array(1), async restore() {} });
  const { at, failureOf, run, world } = await operated({ total }, { size: 1 });
  await run(at('a').machines.total.propose(1));
  await run(world.stop('a'));
  for (const machines of [{}, { total: null }]) {
    expect((await failureOf(world.start('a', machines))).message).toContain('cannot be left out');
  }
});

test('a new machine beside a forgotten one is refused, unless that one is null', async () => {
  const { at, clock, deploy, failureOf, run, stats, world } = await operated(BOTH);
  await run(at('a').machines.trials.add('x'));
  await run(world.stop('c'));
  const misspelt = { meter, trails: trials };
  expect((await failureOf(world.start('c', misspelt))).message).toMatch(/'trails'.*'trials'/);
  world.disks.delete('c');
  await run(world.start('c', misspelt));
  expect((await failureOf(at('c').ready({ timeoutMs: 40_000 }))).message).toContain('misspelt');
  await deploy('ab', { ...RETIRED, trails: trials });
  await clock.advance(10_000);
  expect(stats('a').find(({ name }) => name === 'trails').version).toBe(0);
  await deploy('c', { ...RETIRED, trails: trials });
  expect(await run(at('a').machines.trails.free())).toBe(0);
});

test('a removal needs null from every member, and that each one runs', async () => {
  const { at, deploy, failureOf, run, steps, world } = await operated(BOTH);
  await run(at('a').machines.trials.add('x'));
  const refusal = async () => (await failureOf(steps('a').removeMachine('trials', true))).message;
  await deploy('ab', RETIRED);
  expect(await refusal()).toMatch(/not known of c$/);
  await deploy('c', { meter });
  expect(await refusal()).toMatch(/not known of c$/);
  await deploy('c', RETIRED);
  await run(world.stop('b'));
  expect(await refusal()).toMatch(/not known of b$/);
  await deploy('b', BOTH);
  expect(await run(at('b').machines.trials.free())).toBe(1);
  expect((await failureOf(steps('a').removeMachine('typo', false))).message).toContain('meter');
});

test.each([
  ['expireIn', { timers: 1, messages: 0 }],
  ['mail', { timers: 0, messages: 1 }],
])('after %s, a removal has to discard the pending work', async (command, discarded) => {
  const { at, deploy, failureOf, run, steps } = await operated(BOTH);
  await run(at('a').machines.trials[command](600_000));
  await deploy('abc', RETIRED);
  const error = await failureOf(steps('b').removeMachine('trials', false));
  expect(error).toMatchObject({
    code: 'ERR_CONDITION',
    message: expect.stringContaining('--discard'),
  });
  expect(await run(steps('b').removeMachine('trials', true))).toEqual(discarded);
});

test('a removal from an earlier term has no effect', async () => {
  const { at, run } = await operated(BOTH);
  await run(at('a').machines.trials.add('x'));
  const term = at('a').node.status().term - 1;
  await run(at('a').node.propose({ type: 'remove-machine', machine: 'trials', term }));
  expect(await run(at('a').machines.trials.free())).toBe(1);
});

test('an older build never brings a removed machine back', async () => {
  const { at, deploy, failureOf, health, run, stats, steps, world } = await operated(BOTH);
  await run(world.start('w1', BOTH));
  await run(at('w1').machines.trials.add('x'));
  await deploy('abc', RETIRED);
  await run(steps('c').removeMachine('trials', false));
  expect(stats('c').map(({ name }) => name)).toEqual(['meter']);
  expect(health('c').reasons).toEqual([]);
  await deploy('ab', BOTH);
  await deploy('c', BOTH, { emptyDisk: true });
  for (const id of ['a', 'c', 'w1']) {
    for (const call of ['add', 'free']) {
      const error = await failureOf(at(id).machines.trials[call]('y'));
      expect(error).toMatchObject({ ...UNSUPPORTED, message: expect.stringContaining('removed') });
    }
  }
  expect(health('c').waitingVersions).toBeUndefined();
  await deploy('abc', { meter, other: meter });
  expect(await run(at('a').machines.other.use())).toBe(1);
});

test('a member that has joined after a removal takes the older build too', async () => {
  const { at, deploy, failureOf, run, steps, world } = await operated(BOTH);
  await run(at('a').machines.trials.add('x'));
  const later = { ...RETIRED, bills: meter };
  await deploy('abc', later);
  await run(steps('a').removeMachine('trials', false));
  await deploy('c', later, { emptyDisk: true });
  await run(world.stop('c'));
  const misspelt = await failureOf(world.start('c', { meter, bils: meter }));
  expect(misspelt.message).toMatch(/'bils'.*'bills'/);
  await deploy('c', BOTH);
  expect((await failureOf(at('c').machines.trials.add('y'))).message).toContain('removed');
});

test('a removal waits for version 18 of the keys', async () => {
  await withKeysVersion(17, async () => {
    const { at, deploy, failureOf, run, steps } = await operated(BOTH);
    await run(at('a').machines.trials.add('x'));
    await deploy('abc', RETIRED);
    expect(await failureOf(steps('a').removeMachine('trials', true))).toMatchObject(UNSUPPORTED);
  });
});
