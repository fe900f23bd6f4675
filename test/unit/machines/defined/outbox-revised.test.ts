// The rules that version 12 of the keys brings to an outbox, entry by entry.
import { defineMachine } from 'coxswain';
import { expect, test } from 'vitest';
import { createPrng, nextFloat } from '../../../../src/lib/prng.ts';
import { shopParts } from '../../../support/cluster/shop.ts';
import type { Untyped } from '../../../support/defined/bank.ts';
import { drivenOutbox, ERROR } from '../../../support/defined/driven-outbox.ts';

const Shop = defineMachine({
  ...shopParts({ attempts: 2, retryDelayMs: 100 }),
});
const inputsOf = (handed: Untyped[]) => handed.map((message) => message[4]);
const idsOf = (handed: Untyped[]) => handed.map((message) => message[2]);

test.each([
  ['done', 'done', 'receipt'],
  ['failed', 'final', ERROR],
])('a %s that throws leaves a dead letter, whose retry runs no handler', (name, how, value) => {
  const parts = shopParts();
  let isBroken = true;
  parts.outbox.charge[name] = ({ ends }, { error, result }, { enqueue }) => {
    enqueue('mail', 'once');
    if (isBroken) throw new TypeError('worded by Node.js');
    ends.push(result ?? error);
  };
  const { change, dead, end, machine, send, take } = drivenOutbox(defineMachine(parts));
  const id = send(1, 'k');
  send(2, 'k');
  end(take(9), how, value);
  expect(dead()).toMatchObject([{ id, outcome: [name, value], error: { name: 'TypeError' } }]);
  expect(dead()[0].error.message).not.toContain('worded');
  expect([take(9), change('retry', id)]).toEqual([[], 'threw']);
  isBroken = false;
  expect([change('retry', id), machine.state.ends, dead()]).toEqual(['changed', [value], []]);
  expect([inputsOf(take(9)), inputsOf(take(9, { name: 'mail' }))]).toEqual([[2], ['once']]);
});

test('a retried done sends only the messages that its earlier runs have not sent', async () => {
  const parts = shopParts();
  let reached = 1;
  parts.outbox.charge.done = (_, __, { enqueue }) => {
    for (let n = 1; n <= reached; n++) enqueue('mail', n, { key: 'k' });
    if (reached++ < 4) throw new Error('not yet');
  };
  const { change, end, machine, restore, send, take } = drivenOutbox(defineMachine(parts));
  const id = send(0);
  end(take(1), 'done', 0);
  const sent: number[] = [];
  for (const expected of ['threw', 'threw', 'changed', 'unknown']) {
    const handed = take(9, { name: 'mail' });
    sent.push(...inputsOf(handed));
    end(handed, 'done', 0, { name: 'mail' });
    const digest = machine.digest();
    await restore(machine.snapshot());
    expect([machine.digest(), change('retry', id)]).toEqual([digest, expected]);
  }
  expect([sent, take(9, { name: 'mail' })]).toEqual([[1, 2, 3, 4], []]);
});

test('a result reaches the message with its ID, whatever number the consumer knows', () => {
  const { end, exchange, machine, send, take } = drivenOutbox(Shop);
  const ids = [send('first'), send('second')];
  take(2);
  end([[1, 1, ids[1]]], 'done', 'for the second');
  end([[1, 1, 'from another state']], 'done', 'for neither');
  expect(machine.state.ends).toEqual([['done', 'second', 'for the second']]);
  const reply = exchange({ running: [7, 1], runningIds: [ids[0], 'gone'] });
  expect(reply).toMatchObject({ held: 1, lost: ['gone'] });
});

test('keys take turns even within one millisecond, and each keeps its order', () => {
  const { end, send, take } = drivenOutbox(Shop);
  for (const input of ['a1', 'a2', 'a3', 'b1', 'b2', 'c1']) send(input, input[0]);
  const order: string[] = [];
  for (let handed = take(1); handed.length > 0; handed = end(handed, 'done', 0, { room: 1 }).handed)
    order.push(...inputsOf(handed));
  expect(order).toEqual(['a1', 'b1', 'c1', 'a2', 'b2', 'a3']);
});

test('a backlog without keys does not delay a message with a key', () => {
  const { apply, send, take } = drivenOutbox(Shop);
  apply(Shop.call('sendMany', ['charge', 1000]));
  send('small', 'tenant');
  expect(inputsOf(take(16))).toContain('small');
});

test('a backlog without keys leaves about half of the slots to messages with a key', () => {
  const { apply, send, take } = drivenOutbox(Shop);
  apply(Shop.call('sendMany', ['charge', 1000]));
  for (let tenant = 0; tenant < 100; tenant++) send('keyed', `${tenant}`);
  const { length } = inputsOf(take(16)).filter((input) => input === 'keyed');
  expect([7, 8, 9]).toContain(length);
});

test('any message of a key can be cancelled, and the others keep their order', () => {
  const { change, end, send, take } = drivenOutbox(Shop);
  const ids = [0, 1, 2, 3, 4].map((n) => send(n, 'k'));
  expect([2, 4, 0, 0].map((at) => change('drop', ids[at])).at(-1)).toBe('unknown');
  send(5, 'k');
  expect(change('retry', ids[3])).toBe('due');
  const order: number[] = [];
  for (let handed = take(9); handed.length > 0; handed = end(handed, 'done', 0, { room: 9 }).handed)
    order.push(...inputsOf(handed));
  expect(order).toEqual([1, 3, 5]);
});

test('a consumer of 0.3.0 learns of a cancellation, and the key waits for its abort', () => {
  const { change, exchange, send, take } = drivenOutbox(Shop);
  const id = send(1, 'k');
  send(2, 'k');
  take(1);
  change('drop', id);
  expect(exchange().held).not.toBe(1);
  expect(exchange({ running: [1] })).toMatchObject({ held: 1, lost: [1] });
  expect(take(1, { consumer: 'b' })).toEqual([]);
  expect(inputsOf(take(1, { running: [] }))).toEqual([2]);
});

test('a cancelled message ends with its lease, which an election renews', () => {
  const { change, entry, machine, send, take, tick } = drivenOutbox(Shop);
  const id = send(1, 'k');
  send(2, 'k', 'mail');
  take(1);
  expect(machine.nextDeadlineMs()).toBeUndefined();
  change('drop', id);
  expect(machine.nextDeadlineMs()).toBe(1000);
  Object.assign(entry, { term: 2, timeMs: 1000 });
  tick();
  expect([machine.nextDeadlineMs(), machine.outbox[0].running]).toEqual([2000, 1]);
  entry.timeMs = 2000;
  tick();
  expect([machine.nextDeadlineMs(), machine.contents.messages.leases.size]).toEqual([undefined, 0]);
  expect(inputsOf(take(1, { name: 'mail', consumer: 'b' }))).toEqual([2]);
});

test('a suspect runs alone, and a busy consumer is told to wait', () => {
  const { end, entry, exchange, send, take } = drivenOutbox(Shop);
  send('harmful');
  for (let crash = 0; crash < 5; crash++, entry.timeMs += 60_000) end(take(1), 'aborted', ERROR);
  send('sound');
  expect(exchange({ room: 9, runsSuspect: true })).toMatchObject({ handed: [], isBlocked: true });
  expect(inputsOf(take(9))).toEqual(['harmful']);
  expect(exchange({ room: 9 })).toMatchObject({ handed: [], dueMs: entry.timeMs + 1000 });
  expect(inputsOf(take(9, { consumer: 'b' }))).toEqual(['sound']);
});

test('the errors of a backlog get shorter, and failed still gets a whole one', () => {
  const { apply, end, entry, machine, take } = drivenOutbox(Shop);
  const error = { ...ERROR, message: 'x'.repeat(4000), code: 'y'.repeat(4000) };
  apply(Shop.call('sendMany', ['charge', 8000]));
  end(take(8000), 'threw', error);
  const { messages } = machine.contents;
  const lengths = [1, 1000, 8000].map((number) => messages.get(number).error.message.length);
  expect(lengths).toEqual([4000, 201, 27]);
  expect(messages.errorBytes).toBeLessThan(9 * 2 ** 20);
  entry.timeMs = 1000;
  end(take(1), 'threw', error);
  expect(machine.state.ends[0][2]).toEqual(error);
});

test('stored results pause their name, and never exceed their limit', () => {
  const parts = shopParts();
  parts.outbox.charge.done = () => JSON.parse('');
  const Broken: Untyped = defineMachine(parts);
  const { apply, end, machine, request, take } = drivenOutbox(Broken);
  apply(Broken.call('sendMany', ['charge', 70]));
  end(take(66), 'done', new Uint8Array(500 * 1024));
  end(take(1), 'done', 0);
  expect(machine.outbox[0]).toMatchObject({ pending: 4, dead: 66, isPaused: true });
  expect(machine.contents.messages.get(66).error.message).toContain('no room to keep the result');
  request({ type: 'drop', after: 0, limit: 60 });
  expect(take(9)).toHaveLength(4);
});

test('after a restore, done and timers enqueue under their old IDs', async () => {
  const [lost, restored] = [drivenOutbox(Shop), drivenOutbox(Shop, 'reborn shop')];
  for (const _ of [1, 2]) lost.send('same');
  for (const _ of [1, 2]) lost.apply(Shop.call('sendLater', 'same'));
  await restored.restore(lost.machine.snapshot());
  restored.entry.index = lost.entry.index;
  const [before, after] = [lost, restored].map(({ apply, end, entry, send, take, tick }, at) => {
    // Both set a timer with the number 3.
    apply(Shop.call('sendLater', 'same'));
    for (let n = 0; n < at; n++) send('shifts the numbers', undefined, 'mail');
    end(take(9), 'done', 'mail it');
    entry.timeMs = 1000 + at;
    tick();
    return idsOf(take(9, { name: 'mail' }).slice(at));
  });
  expect(after.slice(0, 4)).toEqual(before.slice(0, 4));
  expect(new Set([...before, ...after]).size).toBe(6);
});

test('messages that differ only in their position, key or input have different IDs', () => {
  const inputs = [1, '1', [1], [[1]], { 1: 1 }, 1n, 0, -0, null, undefined, ['a', 'b'], ['a"1:b']];
  const ids = inputs.map((input) => drivenOutbox(Shop).send(input));
  ids.push(drivenOutbox(Shop).send(1, 'k'), drivenOutbox(Shop).send(1, undefined, 'mail'));
  const Twice: Untyped = defineMachine({
    ...shopParts(),
    commands: { send: (_, __, { enqueue }) => [enqueue('mail', 7), enqueue('mail', 7)] },
  });
  expect(new Set([...ids, ...drivenOutbox(Twice).send(0)]).size).toBe(inputs.length + 4);
});

test.each([1, 2])('restores change nothing, before or after the switch: seed %i', async (seed) => {
  const prng = createPrng(seed);
  const pick = (...items) => items[Math.floor(nextFloat(prng) * items.length)];
  const both = [drivenOutbox(Shop), drivenOutbox(Shop)];
  const [steady, restored] = both;
  const [ids, held]: Untyped[][] = [[steady.send(0)], []];
  restored.send(0);
  for (let step = 0; step < 300; step++) {
    const [consumer, key] = [pick('a', 'b'), pick('k', 'l', undefined)];
    const [id, type] = [pick(...ids.slice(-6)), pick('retry', 'drop')];
    const [how, value] = pick(['done', 'throw'], ['done', 1], ['threw', ERROR], ['aborted', ERROR]);
    const mine = held.filter((each) => each.consumer === consumer).slice(-2);
    const more = { consumer, room: pick(0, 3), running: pick(undefined, undefined, []) };
    const handed = mine.map(({ message }) => message);
    const act = pick(
      ({ send }) => send({ step }, key),
      ({ apply }) => apply(Shop.call('sendLater', step)),
      ({ end }) => end(handed, how, value, more),
      ({ end }) => end(handed, how, value, more),
      ({ change }) => change(type, id),
      ({ tick }) => tick(),
    );
    const passedMs = pick(0, 20, 400);
    const [reply, again] = both.map((each) => {
      each.rules.isRevised = step > 60;
      each.entry.timeMs += passedMs;
      return act(each);
    });
    expect(again).toEqual(reply);
    if (reply?.length === 36) ids.push(reply);
    for (const message of reply?.handed ?? []) held.push({ consumer, message });
    if (step % 5 !== 0) continue;
    await restored.restore(restored.machine.snapshot());
    expect(restored.machine.digest()).toBe(steady.machine.digest());
  }
  expect(steady.machine.state.ends.length).toBeGreaterThan(5);
});
