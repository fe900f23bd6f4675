// A peer without addresses calls a cluster through a balancer, and so moves between the members.
import { PushStrategy } from 'coxswain/sync';
import { expect, onTestFinished, test, vi } from 'vitest';
import { SiteCluster } from '../../../support/sync/site-cluster.ts';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

const MINUTE = 60_000;

async function open(options = {}, atTill = {}) {
  const world = new SyncWorld();
  const { clock, lines } = world;
  const hub = await SiteCluster.open(world, 'hub');
  await world.value(Promise.all(hub.ids.map((id) => hub.startEngine(id, 'till', [], options))));
  const [home, other] = hub.ids.filter((id) => id !== hub.leader);
  const balancer = { next: () => other };
  const carry = lines.carry.bind(lines);
  vi.spyOn(lines, 'carry').mockImplementation((from, request, signal) =>
    carry(from, { ...request, address: `hub/${balancer.next()}` }, signal),
  );
  const events: string[] = [];
  for (const [id, engine] of hub.engines) {
    for (const event of ['lost', 'back']) engine.on(event, () => events.push(`${event} at ${id}`));
  }
  await world.site('till', { peers: [{ site: 'hub', addresses: ['hub'], ...atTill }] });
  onTestFinished(async () => {
    await world.value(hub.close());
    expect(await world.close(), 'timers that are left after everything was closed').toBe(0);
  });
  // By then the leader, which hears nothing, has stored a silence that a follower has ended.
  await clock.advance(2 * MINUTE);
  const status = (id: string) => hub.engines.get(id).peers()[0];
  const revision = () => hub.machine(hub.leader).revision;
  return { balancer, clock, events, home, hub, lines, other, revision, status, world };
}

test('a peer that moves on is not lost, until it stops calling its new member', async () => {
  const { balancer, clock, events, home, lines, other, revision, status } = await open();
  expect(status(other).state).toBe('current');
  const before = revision();
  balancer.next = () => home;
  await clock.advance(12 * MINUTE);
  expect(events).toEqual([]);
  expect([status(home).state, status(other).state]).toEqual(['current', 'syncing']);
  expect(revision() - before).toBe(2);

  lines.cut('till');
  await clock.advance(3 * MINUTE);
  expect(events).toEqual([`lost at ${home}`]);
  await clock.advance(5 * MINUTE);
  expect(revision() - before).toBe(3);

  balancer.next = () => other;
  lines.heal();
  await clock.advance(2 * MINUTE);
  expect(events).toEqual([`lost at ${home}`, `back at ${home}`]);
  expect(status(other).state).toBe('current');

  lines.cut('till');
  await clock.advance(9 * MINUTE);
  expect(events.slice(2)).toEqual([`lost at ${other}`]);
});

test('a member that is cut off from its cluster corrects its report when it is back', async () => {
  const { balancer, clock, events, home, hub, other } = await open();
  hub.isolate(other);
  balancer.next = () => home;
  await clock.advance(4 * MINUTE);
  expect(events).toEqual([`lost at ${other}`]);
  hub.heal();
  await clock.advance(2 * MINUTE);
  expect(events).toEqual([`lost at ${other}`, `back at ${other}`]);
});

test('silenceMs is kept to, and a peer that has only moved is back soon', async () => {
  const { balancer, clock, events, home, other } = await open({ silenceMs: 30_000 });
  balancer.next = () => home;
  await clock.advance(30_000);
  expect(events).toContain(`lost at ${other}`);
  await clock.advance(2 * MINUTE);
  expect(events).toEqual([`lost at ${other}`, `back at ${other}`]);
});

test('a short silenceMs costs no log entries behind round robin', async () => {
  const { balancer, clock, hub, revision } = await open({ silenceMs: 45_000 });
  let requests = 0;
  balancer.next = () => hub.ids[requests++ % 3];
  const before = revision();
  await clock.advance(5 * MINUTE);
  expect(revision()).toBe(before);
});

test('an outage that ends at another member does not delay the next report', async () => {
  const { balancer, clock, events, home, lines, other } = await open();
  lines.cut('till');
  await clock.advance(4 * MINUTE);
  balancer.next = () => home;
  lines.heal();
  await clock.until(() => events.includes(`back at ${other}`), 2 * MINUTE, 1000);
  balancer.next = () => other;
  await clock.advance(MINUTE);
  lines.cut('till');
  await clock.advance(3 * MINUTE);
  expect(events.filter((each) => each === `lost at ${other}`)).toHaveLength(2);
});

test('the time that a pushing peer has spent elsewhere is not taken for its interval', async () => {
  const strategies = [new PushStrategy()];
  const { balancer, clock, events, home, lines, other } = await open({}, { strategies });
  for (const [id, minutes] of [
    [home, 4],
    [other, 1],
  ]) {
    balancer.next = () => id;
    await clock.advance(minutes * MINUTE);
  }
  lines.cut('till');
  await clock.advance(9 * MINUTE);
  expect(events).toContain(`lost at ${other}`);
});

test('the first member of a site that grows asks the new members too', async () => {
  const { balancer, clock, events, home, hub, other } = await open();
  const node = hub.node(other);
  const status = node.status();
  const alone = vi.spyOn(node, 'status').mockReturnValue({ ...status, voters: [status.voters[0]] });
  await clock.advance(30_000);
  alone.mockRestore();
  balancer.next = () => home;
  await clock.advance(5 * MINUTE);
  expect(events).toEqual([]);
});

test('a peer that skips each member for minutes is asked for only once by each', async () => {
  const { balancer, clock, events, hub, revision } = await open();
  balancer.next = () => hub.ids[Math.floor(clock.now() / (2 * MINUTE)) % 3];
  const before = revision();
  await clock.advance(20 * MINUTE);
  expect(events).toEqual([]);
  expect(revision() - before).toBeLessThanOrEqual(3 * 2);
});

test('a member whose turn always comes just after its question asks only once', async () => {
  const { balancer, clock, events, home, other, revision } = await open();
  let turnMs = Number.NEGATIVE_INFINITY;
  balancer.next = () => {
    if (clock.now() - turnMs <= 2 * MINUTE) return home;
    turnMs = clock.now();
    return other;
  };
  const before = revision();
  await clock.advance(20 * MINUTE);
  expect(events).toEqual([]);
  expect(revision() - before).toBe(2);
});
