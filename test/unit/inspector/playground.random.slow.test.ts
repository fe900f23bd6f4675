// The playground runs the real core, so the verdict can be tried on any state of a cluster.
import { describe, expect, test } from 'vitest';
import { FORMAT } from '../../../src/inspector/messages.ts';
import { judge } from '../../../src/inspector/page/cluster/judge.ts';
import { viewOf } from '../../../src/inspector/page/cluster/view.ts';
import { PageModel } from '../../../src/inspector/page/data/model.ts';
import { createPrng, nextInteger } from '../../../src/lib/prng.ts';
import { readRun, writeRun } from '../../../src/testkit/playground/address.ts';
import { storiesOfDeeds, storiesOfDrops } from '../../../src/testkit/playground/deeds.ts';
import { TALES, type Tale } from '../../../src/testkit/playground/tales.ts';
import { type Act, OPTIONS, World } from '../../../src/testkit/playground/world.ts';
import { howMany } from '../../support/how-many.ts';

const SIZE = 5;
const STEP_MS = 250;
/** Long enough for an election that is lost once, and for messages on their way. */
const PATIENCE_MS = 3 * OPTIONS.electionMaxMs;
/** By then a leader has noticed that no majority answers, or the page that the leader is silent. */
const NOTICED_MS = OPTIONS.electionMinMs + 2500;

interface Moment {
  readonly atMs: number;
  readonly level: string;
  readonly commit: number;
  readonly up: number;
}

function watch(seed: number, acts: readonly Act[], untilMs: number): readonly Moment[] {
  const world = new World({ seed, acts });
  const model = new PageModel();
  const members = world.members.map(({ id }) => id);
  const nothing = { pages: {}, actions: [], history: {}, happened: [] };
  model.listen('world', members, 0);
  model.hello('world', { format: FORMAT, nowMs: 0, members, ...nothing }, 0);
  const moments: Moment[] = [];
  for (let atMs = STEP_MS; atMs <= untilMs; atMs += STEP_MS) {
    world.runUntil(atMs);
    for (const sample of world.samples()) model.sample('world', sample, atMs);
    const commit = Math.max(...world.members.map(({ state }) => state.commit));
    const up = world.members.filter((member) => member.up).length;
    moments.push({ atMs, level: judge(viewOf(model, atMs)).level, commit, up });
  }
  return moments;
}

/** Somebody writes all the time, and members stop and start. */
function trouble(seed: number): readonly Act[] {
  const random = createPrng(seed);
  const writes = Array.from({ length: 100 }, (_, at): Act => {
    return { atMs: 500 + at * 1000, name: 'write', member: 'leader' };
  });
  const faults = Array.from({ length: 8 }, (): Act => {
    const name = nextInteger(random, 0, 3) === 0 ? 'start' : 'stop';
    const member = name === 'start' ? 'down' : ['leader', 'follower'][nextInteger(random, 0, 2)];
    return { atMs: nextInteger(random, 10_000, 80_000), name, member: member ?? '' };
  });
  return [...writes, ...faults].sort((a, b) => a.atMs - b.atMs);
}

describe('the verdict on a simulated cluster', () => {
  const seeds = Array.from({ length: howMany(12, 80) }, (_, at) => at + 1);

  test.each(seeds)('is right about whether writes continue, with seed %i', (seed) => {
    const moments = watch(seed, trouble(seed), 100_000);
    const window = PATIENCE_MS / STEP_MS;
    for (let at = window; at < moments.length; at++) {
      const recent = moments.slice(at - window, at + 1);
      const isRed = recent.every(({ level }) => level === 'bad');
      const isLost = recent.slice(-NOTICED_MS / STEP_MS).every(({ up }) => up <= SIZE / 2);
      if (isRed) expect(recent.at(-1)?.commit, `red at ${recent[0]?.atMs}`).toBe(recent[0]?.commit);
      if (isLost)
        expect(recent.at(-1)?.level, `lost before ${recent.at(-1)?.atMs}`).toMatch(/bad|unknown/);
    }
    expect(moments.at(-1)?.commit).toBeGreaterThan(1);
  });
});

/** Whether a majority follows one leader, and nobody who can hear it follows another. */
function isLed(world: World): boolean {
  const live = world.members.filter(({ id, up }) => up && !world.isCut(id));
  const leader = live.find(({ state }) => state.role === 'leader');
  if (leader === undefined || live.length < SIZE / 2) return false;
  return live.every(({ state }) => state.leader === leader.id);
}

/** Whether two candidates share the votes. */
function isSplit({ members }: World): boolean {
  const live = members.filter(({ up }) => up);
  const candidates = live.filter(({ state }) => state.role === 'candidate');
  const votes = candidates.map(({ id }) => {
    return live.filter(({ state }) => state.votedFor === id).length;
  });
  return String(votes) === '2,2';
}

/** What has to be true just before each moment, so that the sentences of a story fit its run. */
const FACTS: Readonly<Record<string, readonly (readonly [number, (world: World) => boolean])[]>> = {
  'Leader lost': [
    ...[6000, 10_000, 18_000, 22_000, 28_000].map((atMs) => [atMs, isLed] as const),
    [13_000, (world) => !isLed(world)],
  ],
  'Vote split': [
    ...[6000, 20_000].map((atMs) => [atMs, isLed] as const),
    [9000, ({ members }) => members.every(({ state }) => state.role !== 'candidate')],
    [13_000, isSplit],
  ],
  'Leader cut off': [
    ...[6000, 9000, 18_000, 27_000].map((atMs) => [atMs, isLed] as const),
    [11_000, (world) => !isLed(world)],
  ],
  'Majority lost': [
    ...[6000, 9000, 14_000, 32_000].map((atMs) => [atMs, isLed] as const),
    [22_000, (world) => !isLed(world)],
  ],
  'One-way link': [
    ...[6000, 9000, 20_000, 25_000].map((atMs) => [atMs, isLed] as const),
    [13_000, (world) => !isLed(world)],
  ],
  'Follower behind': [6000, 13_000, 20_000, 25_000].map((atMs) => [atMs, isLed] as const),
};

function fits({ acts, name }: Tale, seed: number): boolean {
  const world = new World({ seed, acts });
  const facts = [...(FACTS[name] ?? [])].sort(([a], [b]) => a - b);
  return facts.every(([atMs, isTrue]) => {
    world.runUntil(atMs - 1);
    return isTrue(world);
  });
}

describe('the stories of the playground', () => {
  test('are six, and each has its facts', () => {
    expect(TALES.map(({ name }) => name)).toEqual(Object.keys(FACTS));
  });

  test.each(TALES)('$name: the sentences fit what the seed gives', (tale) => {
    if (fits(tale, tale.seed)) return;
    const seeds = Array.from({ length: 2000 }, (_, at) => at + 1);
    const seed = seeds.find((each) => fits(tale, each));
    expect.fail(`elections are now different with seed ${tale.seed}: the story needs ${seed}`);
  });

  test.each(TALES)('$name: in the end all have the same log', (tale) => {
    const world = new World(tale);
    world.runUntil(60_000);
    const logs = world.members.filter(({ up }) => up).map(({ log }) => log.map((e) => e.serial));
    expect(logs.length).toBeGreaterThanOrEqual(3);
    expect(new Set(logs.map(String)).size).toBe(1);
    expect(world.deeds.filter(({ member }) => member === undefined)).toEqual([]);
  });

  test('show the hollow entries of a leader that was cut off, and then replace them', () => {
    const tale = TALES.find(({ name }) => name === 'Leader cut off');
    const world = new World(tale ?? { seed: 1, acts: [] });
    world.runUntil(22_000);
    const old = world.members.find(({ id }) => world.isCut(id));
    expect(old?.state.log.last).toBeGreaterThan(old?.state.commit ?? 0);
    const lost = old?.log.at(-1)?.serial;
    world.runUntil(60_000);
    expect(old?.log.map(({ serial }) => serial)).not.toContain(lost);
  });
});

describe('a run of the playground', () => {
  test('has the same moment again when it runs there again', () => {
    const run = { seed: 3, acts: TALES[0]?.acts ?? [] };
    const [one, other] = [new World(run), new World(run)];
    for (let atMs = 0; atMs <= 30_000; atMs += 40) one.runUntil(atMs);
    other.runUntil(30_000);
    expect(other.samples()).toEqual(one.samples());
  });

  test('reports an action that was not possible', () => {
    const write = { atMs: 10, name: 'write', member: 'leader' } as const;
    const world = new World({ seed: 1, acts: [write, { ...write, name: 'start', member: 'a' }] });
    world.runUntil(20);
    expect(storiesOfDeeds(world.deeds).map(({ text }) => text)).toEqual([
      'A write was refused: no leader',
      'Nobody to start',
    ]);
  });

  test('shows writes that follow each other as one line', () => {
    const deed = { atMs: 10, name: 'write', member: 'a' } as const;
    const deeds = [deed, deed, { ...deed, member: 'b' }, { ...deed, name: 'stop' }] as const;
    const stories = storiesOfDeeds(deeds).map(({ text, who }) => `${who} ${text}`);
    expect(stories).toEqual(['a accepted 2 writes', 'b accepted a write', 'a was stopped']);
  });

  test('can be sent in an address, with the moment at which it is paused', () => {
    const acts = [{ atMs: 12, name: 'cut off', member: 'a' }] as const;
    expect(readRun(writeRun({ seed: 9, acts }))).toEqual({ seed: 9, acts });
    expect(readRun(writeRun({ seed: 9, acts, atMs: 70.4 }))).toEqual({ seed: 9, acts, atMs: 70 });
    expect(readRun('#member=a')).toBeUndefined();
  });

  test.each([
    ['#seed=x', 'seed is “x” in the address; accepted: 1 to 4294967295'],
    ['#acts=', 'seed is “” in the address; accepted: 1 to 4294967295'],
    ['#seed=9&at=-1', 'at is “-1” in the address; accepted: 0 to 600000'],
    ['#seed=9&acts=5.explode.a', 'the address has “5.explode.a” in place of an act'],
    ['#seed=9&acts=5.stop.z', 'the address has “5.stop.z” in place of an act'],
    ['#seed=9&acts=600001.stop.a', 'the time of an act is “600001”'],
  ])('is refused with the address %s, and the part that is wrong is named', (hash, message) => {
    expect(() => readRun(hash)).toThrow(RangeError);
    expect(() => readRun(hash)).toThrow(message);
  });
});

test('the feed tells of the writes that a cut-off leader has lost, and of no others', () => {
  const dropsOf = (name: string) => {
    const world = new World(TALES.find((tale) => tale.name === name));
    world.runUntil(40_000);
    return storiesOfDrops(world.drops).map(({ text }) => text);
  };
  expect(dropsOf('Leader cut off')).toEqual([expect.stringMatching(/2 writes, .* dropped/)]);
  expect([...dropsOf('Leader lost'), ...dropsOf('Follower behind')]).toEqual([]);
});
