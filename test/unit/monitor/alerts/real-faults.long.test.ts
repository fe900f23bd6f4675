// Each rule for Prometheus fires for the real fault, with the real output of `/metrics`.
import { readFileSync } from 'node:fs';
import { defineMachine, MemoryStorage } from 'coxswain';
import {
  AlertManager,
  alertRules,
  followEngine,
  grafanaDashboard,
  nodeMetrics,
  nodeReadings,
  prometheusRules,
  prometheusText,
  SyncMonitor,
} from 'coxswain/monitor';
import type { ManualClock } from 'coxswain/testkit';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { TransactionalMachine } from '../../../../src/machines/index.ts';
import { damageable } from '../../../support/cluster/damageable.ts';
import { Diverging } from '../../../support/cluster/diverging.ts';
import { storageWith, World } from '../../../support/cluster/nodes.ts';
import { Recorder } from '../../../support/cluster/recorder.ts';
import { releasing } from '../../../support/cluster/releasing.ts';
import { testCluster } from '../../../support/cluster/test-cluster.ts';
import { ask, listen } from '../../../support/http/served.ts';
import {
  freeAddress,
  open,
  recordingLogger,
  tempFolder,
} from '../../../support/open-cluster/members.ts';
import { hasPromtool, promtool } from '../../../support/promtool.ts';
import { expectAlert, metricsPage, Scrapes } from '../../../support/scrapes.ts';
import { SyncWorld } from '../../../support/sync/sync-world.ts';
import { Authority } from '../../../support/tcp/authority.ts';

if (!hasPromtool) console.warn('No fault is tried: promtool of Prometheus is not installed.');

/** These files cause their faults anyway, and call `expectAlert`. */
const ELSEWHERE = [
  'test/cluster/additions.slow.test.ts',
  'test/cluster/backups.slow.test.ts',
  'test/cluster/damage.long.test.ts',
  'test/cluster/dead-timers.slow.test.ts',
  'test/cluster/leaving-machines.slow.test.ts',
  'test/cluster/readers.slow.test.ts',
  'test/cluster/restored-sites.slow.test.ts',
  'test/cluster/tokens.slow.test.ts',
  'test/unit/maintenance/archive-faults.long.test.ts',
  'test/unit/monitor/monitors/tasks-and-checks.slow.test.ts',
];
const BY_JOB = prometheusRules({ by: ['job'] });
const TIMING = { heartbeatMs: 250, electionTimeoutMs: [1000, 2000] } as const;

test('each rule has a test with its real fault', () => {
  const text = [new URL(import.meta.url), ...ELSEWHERE].map((file) => readFileSync(file, 'utf8'));
  const expectations = text
    .join()
    .match(/(expectAlert\(|fired\(.*).*/g)
    .join();
  const names = prometheusRules().match(/(?<=alert: ).*/g);
  expect(names.filter((name) => !expectations.includes(`'${name}'`))).toEqual([]);
});

function pagesOf(job, { members, workers }) {
  const running = [...members, ...workers].map((one, at) => [`${job}/${at}`, one]);
  const pages = running.filter(
    ([, one]) => !one.signal.aborted && one.node?.status().running !== false,
  );
  return Object.fromEntries(pages.map(([target, one]) => [target, metricsPage(one)]));
}

function watching(cluster) {
  const scrapes = new Scrapes();
  const watch = (seconds) => scrapes.watch(cluster.clock, seconds, () => pagesOf('shop', cluster));
  return { ...cluster, scrapes, watch };
}

const watched = async (options = {}) =>
  watching(await testCluster({ logger: recordingLogger().logger, ...options }));

describe.skipIf(!hasPromtool)('the members of openCluster', () => {
  test('raise alerts for one lost member, and then for a lost majority', async () => {
    const { crash, scrapes, watch } = await watched();
    await watch(60);
    await crash('c');
    await watch(330);
    expect(await scrapes.fired()).toEqual(['member-down', 'no-spare-voter']);
    await crash('b');
    await watch(60);
    expect(await scrapes.fired()).toContain('no-leader');
  });

  test.each([
    ['stop', []],
    ['crash', ['leader-changes']],
  ])('after a %s of five leaders in a row, raise %j', async (end, expected) => {
    const cluster = await watched();
    const { members, run, scrapes, watch } = cluster;
    await watch(30);
    for (let round = 0; round < 5; round++) {
      // The member c sees every change, and never restarts.
      const { node } = await cluster.leader();
      if (node.id === 'c') await run(node.transferLeadership('a'));
      const leader = await cluster.leader();
      await cluster[end](leader);
      await cluster.leader();
      await run((await cluster.start(leader)).ready());
      await watch(30);
    }
    const { leaderChanges, unplannedLeaderChanges } = members[2].node.metrics().counters;
    expect(leaderChanges).toBeGreaterThan(5);
    expect(unplannedLeaderChanges).toBe(end === 'crash' ? 5 : 0);
    expect(await scrapes.fired()).toEqual(expected); // 'leader-changes'
  });

  test('warn of a shared name, and with by show the loss of one such cluster', async () => {
    const staging = await watched();
    const production = await watched();
    const { scrapes } = production;
    const read = () => ({ ...pagesOf('staging', staging), ...pagesOf('production', production) });
    await scrapes.watch(production.clock, 630, read);
    expect(await scrapes.fired()).toEqual(['cluster-name-shared']);
    expect(await scrapes.fired(BY_JOB)).toEqual([]);
    for (const id of 'abc') await production.crash(id);
    await scrapes.watch(production.clock, 60, read);
    expect(await scrapes.alerts(BY_JOB)).toMatchObject([
      { alertname: 'no-leader', job: 'production' },
    ]);
  });

  test('raise an alert for a job that keeps failing, but not for one retry', async () => {
    const { scrapes, watch, workers } = await watched({ size: 1, workers: 1 });
    let failures = 4;
    workers[0].every('bills "B"\\é', '*/5 * * * *', () => {
      if (failures-- > 0) throw new Error('the database refuses the password');
    });
    await watch(420);
    expect([failures, await scrapes.fired()]).toEqual([-1, []]);
    failures = Number.POSITIVE_INFINITY;
    await watch(300);
    expect(await scrapes.fired()).toEqual(['job-failed']);
    expect(await scrapes.alerts(BY_JOB)).toMatchObject([{ job: 'shop', job_name: 'bills "B"\\é' }]);
  });

  test('raise an alert for a job whose process has died', async () => {
    const { crash, scrapes, watch, workers } = await watched({ workers: 1 });
    workers[0].every('report', '20 0 0 * * *', () => crash('w1'));
    await watch(150);
    expect(await scrapes.fired()).toContain('job-failed');
  });

  test('raise an alert for a job that nobody runs, until its schedule is deleted', async () => {
    const { clock, isolate, members, run, scrapes, watch, workers } = await watched({ workers: 1 });
    const sources = [nodeReadings(members[0].node)];
    const rules = alertRules().filter(({ name }) => name.startsWith('job-'));
    await using alerts = new AlertManager({ clock, rules, sources });
    const job = workers[0].every('report', 10_000, () => undefined);
    await watch(30);
    // On this member, the job looks overdue.
    isolate('c');
    await watch(180);
    expect(await scrapes.fired()).toEqual(['member-down']);
    await run(job.stop());
    await watch(165);
    expect(await scrapes.fired()).toContain('job-overdue');
    expect(alerts.active()).toMatchObject([{ of: 'report', rule: { name: 'job-overdue' } }]);
    const { url } = await listen(members[0].handler);
    const deleted = ask(url, 'DELETE /v1/keys/.cluster/schedules/report');
    await expect
      .poll(() => clock.advance(10).then(() => metricsPage(members[0])))
      .not.toContain('coxswain_job_');
    await deleted;
    await watch(75);
    expect(metricsPage(members[0])).not.toContain('coxswain_job_');
    expect(alerts.active()).toEqual([]);
  });

  test('report the jobs beyond the first hundred', async () => {
    const { clock, members } = await watched({ size: 1 });
    for (let at = 0; at < 101; at++) members[0].every(`job ${at}`, '0 2 * * *', () => undefined);
    await clock.advance(5000);
    expect(metricsPage(members[0]).match(/^coxswain_job_failed/gm)).toHaveLength(101);
  });

  test("raise an alert for a timer that the leader's build lacks", async () => {
    const shopWith = (timers) =>
      defineMachine({
        strict: true,
        state: () => ({}),
        commands: { set: (_, name, { after }) => after(30_000, name) },
        timers: { expire() {}, ...timers },
      });
    const { box, deploy, lead, run, scrapes, watch } = watching(
      await releasing(shopWith({ remind() {} })),
    );
    await run(box('a').set('remind'));
    await deploy('b', shopWith({}));
    await lead('b');
    await watch(180);
    expect(await scrapes.fired()).toEqual(['timers-overdue']);
  });

  const Counter = defineMachine({
    state: () => ({ count: 0 }),
    commands: { add: (state) => ++state.count },
  });

  test('raise an alert for a machine whose memory is damaged on one member', async () => {
    const damaged = damageable(Counter);
    const { box, deploy, run, scrapes, watch } = watching(await releasing(Counter));
    await deploy('c', damaged.machine);
    await watch(15);
    damaged.state().stray = true;
    await run(box('a').add());
    await watch(120);
    expect(await scrapes.fired()).toEqual(['machine-differs']);
  });

  test('raise an alert for a machine that no member has the memory to run', async () => {
    const { box, failureOf, scrapes, watch } = watching(await releasing(Counter));
    await watch(15);
    const commit = vi.spyOn(TransactionalMachine.prototype, 'commit').mockImplementation(() => {
      throw new RangeError('Array buffer allocation failed');
    });
    onTestFinished(() => commit.mockRestore());
    await failureOf(box('a').add());
    await watch(120);
    expect(await scrapes.fired()).toContain('machine-faulty');
  });

  test('raise an alert for a worker whose live keys are cut off', async () => {
    const { isolate, run, scrapes, watch, workers } = await watched({ size: 1, workers: 1 });
    await run(workers[0].live('flags'));
    await watch(150);
    expect(await scrapes.fired()).toEqual([]);
    isolate('w1');
    await watch(150);
    expect(await scrapes.fired()).toEqual(['live-stale']);
  });

  test('raise an alert for a certificate that expires in 13 days', async () => {
    const places = { data: tempFolder(), id: 'a', members: `a=${await freeAddress()}` };
    const tls = new Authority(100).issue(['a'], 13);
    const member = await open({ ...places, tls, logger: recordingLogger().logger });
    await member.ready();
    await expectAlert('certificate-expiring', metricsPage(member));
  });

  test('have data for each query of the dashboard that is outside the folded row', async () => {
    const { members, run, scrapes, watch } = await watched();
    for (let at = 0; at < 4; at++) {
      await run(members[0].keys('shop').set('price', at));
      await watch(15);
    }
    const { panels } = JSON.parse(grafanaDashboard());
    expect(panels.at(-1)).toMatchObject({ type: 'row', collapsed: true });
    // A store in memory reports no free space.
    const shown = panels.slice(0, -1).filter(({ title }) => title !== 'Free space');
    const queries = shown.map(({ targets: [{ expr }] }) => {
      const known = expr.replaceAll('$cluster', 'default').replaceAll('$__rate_interval', '1m');
      const exp_samples = [{ labels: '{}', value: 1 }];
      return { expr: `count((${known}) >= 0) > bool 0`, eval_time: '45s', exp_samples };
    });
    const tests = [scrapes.test(grafanaDashboard(), queries)];
    await expect(promtool('groups: []\n', tests)).resolves.toContain('SUCCESS');
  });
});

/** Three bare nodes, of which a leads. `optionsOfC` gives c its fault. */
async function nodes(optionsOfC = (_: ManualClock) => ({}), world = new World('abc')) {
  onTestFinished(() => world.close());
  const { logger } = recordingLogger();
  const start = (id, more) =>
    (world.start ?? world.open).call(world, id, {
      ...TIMING,
      logger,
      checkInvariants: false,
      ...more,
    });
  for (const id of 'abc') await start(id, id === 'c' ? optionsOfC(world.clock) : {});
  const leader = await world.elect('a');
  const scrapes = new Scrapes();
  const read = async () => {
    await world.value(leader.propose('x'));
    const pageOf = ([id, node]) => [`shop/${id}`, prometheusText([nodeMetrics(node)])];
    return Object.fromEntries([...world.nodes].map(pageOf));
  };
  return { leader, scrapes, world, watch: (seconds) => scrapes.watch(world.clock, seconds, read) };
}

function slowStorage(clock, delayMs: () => number) {
  const storage = new MemoryStorage();
  const write = async (batch) => {
    if (delayMs() > 0) await new Promise((resolve) => clock.after(delayMs(), resolve));
    return storage.log.write(batch);
  };
  return { storage: storageWith(storage, { write }) };
}

const machineWith = (more) => ({ stateMachine: Object.assign(new Recorder(), more) });

describe.skipIf(!hasPromtool)('a node', () => {
  test('raises an alert when its machine has thrown', async () => {
    const { scrapes, watch } = await nodes(() => machineWith({ apply: () => JSON.parse('') }));
    await watch(30);
    expect(await scrapes.fired()).toEqual(['member-stopped']);
  });

  test('raises an alert while its machine hangs', async () => {
    const { scrapes, watch } = await nodes((clock) => {
      return machineWith({ apply: () => new Promise((resolve) => clock.after(29_000, resolve)) });
    });
    await watch(30);
    expect(await scrapes.fired()).toEqual(['member-stuck']);
  });

  test('raises an alert for a divergence that is repaired between two scrapes', async () => {
    const { scrapes, watch, world } = await nodes(undefined, new Diverging('abc'));
    const readings = nodeReadings(world.node('c'));
    await watch(30);
    world.machine('c').flip();
    await world.propose(25, 5000);
    expect(world.events('c').map(({ repaired }) => repaired)).toEqual([false, true]);
    await watch(30);
    expect(await scrapes.fired()).toEqual(['machine-differs']);
    expect(readings.read()).toContainEqual(['machine_differs', 1, 'c']);
    expect(readings.read()).toContainEqual(['machine_differs', 0, 'c']);
  });

  test('raises an alert for a disk that needs 600 ms for each write', async () => {
    let delayMs = 0;
    const { scrapes, watch } = await nodes((clock) => slowStorage(clock, () => delayMs));
    delayMs = 600;
    await watch(660);
    expect(await scrapes.fired()).toEqual(['store-slow']);
  });

  test('raises an alert for a follower that stores nothing of 11,000 entries', async () => {
    let delayMs = 0;
    const { leader, scrapes, watch, world } = await nodes((clock) =>
      slowStorage(clock, () => delayMs),
    );
    await watch(15);
    delayMs = 360_000;
    for (let round = 0; round < 11; round++) {
      await world.value(Promise.all(Array.from({ length: 1000 }, () => leader.propose('x'))));
    }
    delayMs = 0;
    await watch(360);
    expect(await scrapes.fired()).toContain('peer-behind');
  });

  test('raises an alert while its timers are 600 ms late', async () => {
    const { scrapes, watch } = await nodes((clock) => ({
      clock: {
        now: () => clock.now(),
        wallMs: () => clock.wallMs(),
        after: (ms, callback) => clock.after(ms + 600, callback),
        soon: (callback) => void clock.after(600, callback),
      },
    }));
    await watch(660);
    expect(await scrapes.fired()).toContain('loop-late');
  });

  test('raises an alert for a disk that is nearly full', async () => {
    const health = () => ({ freeBytes: 100 * 2 ** 20, lastSyncMs: 3 });
    const { scrapes, watch } = await nodes(() => ({
      storage: storageWith(new MemoryStorage(), { health }),
    }));
    await watch(90);
    expect(await scrapes.fired()).toEqual(['disk-low']);
  });
});

test.skipIf(!hasPromtool)('a member raises an alert when its keys near their quota', async () => {
  const { members, run, scrapes, watch } = await watched({ size: 1, settings: { maxBytes: 1e6 } });
  await run(members[0].keys('shop').set('large', 'x'.repeat(850_000)));
  await watch(15);
  expect(await scrapes.fired()).toEqual(['quota-near']);
});

describe.skipIf(!hasPromtool)('a site', () => {
  async function sites(options = {}) {
    const world = new SyncWorld();
    onTestFinished(() => world.close());
    const eu = await world.site('eu', { peers: ['us'], ...options });
    const us = await world.site('us', { peers: ['eu'] });
    const monitor = new SyncMonitor({ clock: world.clock });
    followEngine(monitor, eu.engine);
    await world.agree();
    const scrapes = new Scrapes();
    const read = () => ({ 'shop/eu': prometheusText([monitor]) });
    return {
      eu,
      us,
      scrapes,
      world,
      watch: (seconds) => scrapes.watch(world.clock, seconds, read),
    };
  }

  test('raises alerts for a peer that is cut off', async () => {
    const { scrapes, us, watch, world } = await sites();
    await watch(420);
    expect(await scrapes.fired()).toEqual([]);
    world.lines.cut('us');
    await us.keys().set('tea', 1);
    await watch(480);
    expect(await scrapes.fired()).toEqual(['sync-lag', 'sync-silent', 'sync-stalled']);
  });

  test('raises an alert while version 17 refuses records whose clock is ahead', async () => {
    const { scrapes, us, watch } = await sites({ machineVersion: 17 });
    us.skewMs = 3_600_000;
    for (let minute = 0; minute < 7; minute++) {
      await us.keys().set(`price ${minute}`, 1);
      await watch(60);
    }
    expect(await scrapes.fired()).toEqual(['sync-failing']);
  });

  test('raises an alert for a peer that stays paused', async () => {
    const { eu, scrapes, watch } = await sites();
    eu.engine.pause('us');
    await watch(930);
    expect(await scrapes.fired()).toEqual(['sync-paused']);
  });
});
