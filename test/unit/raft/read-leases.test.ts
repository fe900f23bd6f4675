// The three rules of read leases, on members that exchange real messages.
import { expect, test } from 'vitest';
import {
  cloneState,
  hashState,
  leasedIndex,
  nextDeadline,
  releaseOf,
} from '../../../src/raft/index.ts';
import { exchange, lettersOf } from '../../support/raft/exchange.ts';
import {
  ack,
  appendOf,
  configOf,
  heartbeatAck,
  progress,
  TestMember,
} from '../../support/raft/member.ts';

const L = 100;
const options = { heartbeatMs: 500, electionMinMs: 1000, electionMaxMs: 2000, maxClockDrift: 0.2 };

/** `a` leads, and entry 1 is committed. */
function clusterOf(voters = 'abc', learners = '', own = {}) {
  const config = { voters: [...voters], learners: [...learners] };
  const all = [...voters, ...learners].map(
    (id) => new TestMember({ ...config, id, options: { ...options, ...own[id] } }),
  );
  /** Nothing reaches the members in `cut`. */
  const deliver = (from, cut = '') => exchange(all, from, ({ to }) => cut.includes(to));
  const give = (member, event, cut = '') => {
    member.step(event);
    return deliver(member, cut);
  };
  give(all[0], { type: 'campaign' });
  give(all[0], { type: 'timeout' });
  return {
    ...Object.fromEntries(all.map((member) => [member.state.id, member])),
    deliver,
    give,
    ask: (member, cut = '') => give(member, readOf(member), cut),
    write: (cut = '') => give(all[0], { type: 'propose', bodies: [''], wallMs: 0 }, cut),
    pass(ms) {
      for (const member of all) member.pass(ms);
    },
  };
}

const readOf = ({ state }) => ({ type: 'read', upTo: state.reading.wanted + 1, leaseMs: L });
const leased = ({ now, state }, wallMs = 0) => leasedIndex(state, now, wallMs);
const refusalOf = ({ state }) => state.reading.holding.refusal?.cause;
const transferTo = (to) => ({ type: 'transfer', to, timeoutMs: 1000 });

/** Returns the leader's reply, which is still on its way. */
function requested(holder, leader) {
  holder.step(readOf(holder));
  leader.receive(holder.state.id, holder.only('read-request').message);
  return leader.only('read-reply').message;
}

test.each([
  ['a follower among three', 'abc', '', 'b', 2],
  ['the leader', 'abc', '', 'a', 4],
  ['a learner', 'abc', 'd', 'd', 6],
  ['a follower among five', 'abcde', '', 'b', 10],
])('%s gets a read lease with the messages of one read', (_, voters, learners, id, messages) => {
  const cluster = clusterOf(voters, learners);
  expect(cluster.ask(cluster[id])).toHaveLength(messages);
  expect(leased(cluster[id])).toBe(1);
});

test('a read that wants no lease asks for none, also after one that did', () => {
  const { ask, b, give } = clusterOf('abcde');
  ask(b);
  const letters = give(b, { type: 'read', upTo: 2 });
  expect(JSON.stringify(letters)).not.toMatch(/lease|promise/i);
});

test('a commit waits for a holder until its lease has ended, and then bars the holder', () => {
  const { a, ask, b, give, pass, write } = clusterOf();
  ask(b);
  write('b');
  expect([a.state.commit, nextDeadline(a.state)]).toEqual([1, a.now + L]);
  pass(L);
  give(a, { type: 'timeout' });
  expect([a.state.commit, progress(a, 'b').leaseWaitMs]).toEqual([2, L]);
  write();
  pass(10 * L - 1);
  ask(b);
  expect(leased(b)).toBeUndefined();
  pass(1);
  ask(b);
  expect(leased(b)).toBe(3);
});

test('a holder that lacks an entry cannot delay its commit for ever by renewing', () => {
  const { a, ask, b, pass, write } = clusterOf();
  ask(b);
  write('b');
  const lastMs = a.now + 1.25 * L;
  for (let renewals = 0; renewals < 3; renewals++) {
    pass(L / 4);
    ask(b);
  }
  expect(nextDeadline(a.state)).toBe(lastMs);
});

test('a holder reckons with entries whose commit it has not heard of', () => {
  const { a, ask, b, write } = clusterOf();
  ask(b);
  write();
  expect([a.state.commit, b.state.commit, leased(b)]).toEqual([2, 1, 2]);
});

test('a holder cannot use its lease before it has the commit index of the grant', () => {
  const { ask, b, write } = clusterOf();
  write('b');
  ask(b);
  expect(leased(b)).toBeUndefined();
  write();
  expect(leased(b)).toBe(3);
});

test('a lease from a round covers what was committed during that round', () => {
  const { a, ask, d, write } = clusterOf('abc', 'd');
  ask(d, 'bc');
  write('d');
  a.receive('b', heartbeatAck(a, 'b', { hasPromised: true }));
  expect(a.only('read-reply').message).toMatchObject({ index: 2, leaseMs: L });
});

test('a holder counts from its request, less the drift, and arriving bytes add nothing', () => {
  const { a, b, pass } = clusterOf();
  const reply = requested(b, a);
  pass(69);
  b.receive('a', reply);
  b.step({ type: 'arriving', from: 'a' });
  expect(leased(b)).toBe(1);
  pass(1);
  expect(leased(b)).toBeUndefined();
});

test('bytes that arrive at a holder neither count as its receipt nor prolong the wait', () => {
  const { a, ask, b, give, pass, write } = clusterOf();
  ask(b);
  write('b');
  pass(L - 1);
  give(b, { type: 'arriving', from: 'a' });
  give(a, { type: 'arriving', from: 'b' });
  expect([a.state.commit, nextDeadline(a.state)]).toEqual([1, a.now + 1]);
});

test('a holder drops its lease in a new term', () => {
  const { a, ask, b, c, give } = clusterOf();
  ask(b);
  give(a, transferTo('c'));
  expect([c.state.commit, leased(b)]).toEqual([2, undefined]);
});

test('a holder drops its lease when its clocks jump', () => {
  const { ask, b } = clusterOf();
  b.step({ type: 'clocks', wallMs: 5000 });
  ask(b);
  expect([leased(b, 5000), leased(b, 6000)]).toEqual([1, undefined]);
  b.step({ type: 'clocks', wallMs: 6000 });
  expect(leased(b, 6000)).toBeUndefined();
});

test('a holder drops its lease when it is told to allow for more drift', () => {
  const { ask, b } = clusterOf();
  ask(b);
  b.step({ type: 'configure', options: { ...b.state.options, maxClockDrift: 0.5 } });
  expect(leased(b)).toBeUndefined();
});

test('a lease ends with a change of members, after which a majority has promised nothing', () => {
  const { a, b, c, deliver, give } = clusterOf('abc', 'de');
  const reply = requested(b, a);
  b.receive('a', reply);
  expect(leased(b)).toBe(1);
  a.change(configOf({ voters: [...'abcde'], outgoing: [...'abc'] }));
  deliver(a);
  give(a, transferTo('c'), 'ab');
  expect(c.state.commit).toBeGreaterThan(b.state.log.last);
  expect([b.state.term, leased(b)]).toEqual([1, undefined]);
  b.receive('a', reply);
  expect(leased(b)).toBeUndefined();
});

test('the former leader acknowledges nothing new until the lease that it granted has ended', () => {
  const { a, ask, b, c, give, pass } = clusterOf();
  ask(b);
  give(a, transferTo('c'), 'b');
  expect([c.state.role, c.state.commit, nextDeadline(a.state)]).toEqual(['leader', 1, a.now + L]);
  pass(L);
  give(a, { type: 'timeout' }, 'b');
  expect(c.state.commit).toBe(2);
});

test('a new leader does not count its own log until its promise has ended', () => {
  const { a, ask, c, give, pass } = clusterOf();
  ask(a, 'b');
  give(a, transferTo('c'), 'a');
  expect([leased(a), c.state.role, c.state.commit]).toEqual([1, 'leader', 1]);
  expect(nextDeadline(c.state)).toBe(c.now + L);
  pass(L);
  c.step({ type: 'timeout' });
  expect(c.state.commit).toBe(2);
});

test('a restarted member assumes a promise, until the leader has committed in its term', () => {
  const b = new TestMember({ id: 'b', options, terms: [1], commit: 1, restarted: true });
  const matchAfter = (prev, commit) => {
    b.receive('a', ...appendOf({ term: 2, prev, commit }, [2]));
    b.writeAll();
    return b.only('append-ack').message.match;
  };
  expect([matchAfter([1, 1], 1), nextDeadline(b.state)]).toEqual([1, b.now + L]);
  expect(matchAfter([2, 2], 2)).toBe(3);
});

test('a voter of an earlier release confirms a read, but no lease', () => {
  const { a, ask } = clusterOf();
  ask(a, 'bc');
  a.receive('b', heartbeatAck(a, 'b'));
  expect([a.state.reading.granted, leased(a), refusalOf(a)]).toEqual([
    1,
    undefined,
    'not-promised',
  ]);
});

test('no member promises for longer than a tenth of its election timeout', () => {
  const short = { electionMinMs: 999 };
  const { a, ask, b } = clusterOf('abc', '', { a: short, c: short });
  ask(b);
  ask(a, 'b');
  expect([leased(b), refusalOf(b)]).toEqual([undefined, 'too-long']);
  expect([leased(a), refusalOf(a)]).toEqual([undefined, 'not-promised']);
});

test('a holder with a slow disk reports entries on arrival, which makes none durable', () => {
  const { a, ask, b, pass } = clusterOf();
  ask(b);
  for (let writes = 0; writes < 2; writes++) {
    a.propose(0);
    const { entries, message } = lettersOf(a).find(({ to }) => to === 'b');
    b.receive('a', message, entries);
    pass(3);
  }
  a.writeAll();
  a.receive('b', b.only('append-ack').message);
  expect(a.state.commit).toBe(1);
  ack(a, 'c', 3);
  expect(a.state.commit).toBe(3);
});

test('writes wait for a holder only once the window of appends is waiting for its disk', () => {
  const { a, ask, b, pass } = clusterOf('abc', '', { a: { maxInflightAppends: 64 } });
  ask(b);
  const write = () => {
    a.propose(0);
    for (const { entries, message, to } of lettersOf(a)) {
      if (to === 'b') b.receive('a', message, entries);
    }
    for (const { message } of lettersOf(b)) a.receive('b', message);
    a.writeAll();
    ack(a, 'c', a.state.log.last);
  };
  write();
  pass(3);
  for (let writes = 1; writes < 64; writes++) write();
  expect(a.state.commit).toBe(1 + 64);
  write();
  expect(a.state.commit).toBe(1 + 64);
});

test('only the run that holds a lease can release it, or replace it', () => {
  const { a, ask, b, write } = clusterOf();
  const [request] = ask(b);
  write('b');
  const release = releaseOf(b.state);
  a.receive('b', { ...request.message, boot: 0 });
  a.receive('b', { ...release, receipt: { ...release.receipt, boot: 0 } });
  expect(a.state.commit).toBe(1);
  a.receive('b', release);
  expect(a.state.commit).toBe(2);
});

test.each([
  ['a lease', 'b', ({ reading }) => (reading.holding.lease = undefined)],
  ['a wanted lease', 'b', ({ reading }) => (reading.holding.wantedMs = L)],
  ['a voided request', 'b', ({ reading }) => (reading.holding.voidedMs = 1000)],
  ['a promise', 'a', ({ reading }) => (reading.promise = undefined)],
  ['the end of a grant', 'a', ({ leading }) => leading.reads.holders.get('b').untilMs++],
  ['a receipt', 'a', ({ leading }) => leading.reads.holders.get('b').received++],
])('the hash of a state covers %s, and a clone does not share it', (_, id, change) => {
  const cluster = clusterOf();
  cluster.ask(cluster.b);
  const { state } = cluster[id];
  const copy = cloneState(state);
  expect(hashState(copy)).toBe(hashState(state));
  change(copy);
  expect(hashState(copy)).not.toBe(hashState(state));
});

test.each([
  [L / 4, true],
  [L / 4 + 1, false],
])('after it has delayed a commit by %i ms, a holder gets a lease: %s', (delayMs, isGranted) => {
  const { a, ask, b, pass, write } = clusterOf();
  ask(b);
  write('b');
  pass(delayMs);
  write();
  expect(a.state.commit).toBe(3);
  pass(L);
  ask(b);
  expect(leased(b) !== undefined).toBe(isGranted);
});
