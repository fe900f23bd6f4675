// Long events are shared between streams, and kept within a limit.
import { KvClient } from 'coxswain/kv';
import { ManualClock } from 'coxswain/testkit';
import { expect, onTestFinished, test, vi } from 'vitest';
import { RequestBudget } from '../../../src/http/common/index.ts';
import { LongEvents } from '../../../src/http/long-events.ts';
import { connected, served, stream, until } from '../../support/http/served.ts';

const HALF = new Uint8Array(16 * 2 ** 20);

function senders(events: LongEvents) {
  const encoded: string[] = [];
  const senderOf = (key: string) => {
    const encode = () => {
      encoded.push(key);
      return HALF;
    };
    const sender = { key, encode, wake: () => void events.get(sender) };
    return sender;
  };
  return { encoded, senderOf };
}

test('streams share a long event, and wait in order for room for another', async () => {
  const clock = new ManualClock();
  const events = new LongEvents(clock);
  const { encoded, senderOf } = senders(events);
  const [a, alsoA, b, c, d, late] = [...'aabcde'].map(senderOf);
  const isServed = [a, alsoA, b, c, d].map((each) => events.get(each) !== undefined);
  expect(isServed).toEqual([true, true, true, false, false]);
  events.release(a);
  await clock.advance(1);
  expect(encoded).toEqual(['a', 'b']);
  events.release(alsoA);
  expect(events.get(late)).toBeUndefined();
  await clock.advance(1);
  expect(encoded).toEqual(['a', 'b', 'c']);
});

test('an event that is not read makes room after a second, and is encoded again', async () => {
  const clock = new ManualClock();
  const events = new LongEvents(clock);
  const { encoded, senderOf } = senders(events);
  const [a, b, c] = [...'abc'].map(senderOf);
  for (const each of [a, b, c]) events.get(each);
  await clock.advance(999);
  expect(encoded).toEqual(['a', 'b']);
  await clock.advance(1);
  expect(encoded).toEqual(['a', 'b', 'c']);
  expect(events.get(a)).toBeUndefined();
  await clock.advance(1);
  expect(encoded).toEqual(['a', 'b', 'c', 'a']);
});

test('a stream sends long and short events whole and in order', async () => {
  const { leader, url } = await served();
  const keys = new KvClient({ proposer: leader, namespace: 'app' });
  const values = ['a', '€'.repeat(50_000), 'b', '\u0001'.repeat(2500), 'c'.repeat(17_000), 'd'];
  const early = await stream(url, '/v1/watch/app');
  await Promise.all(values.map((value, at) => keys.set(`k${at}`, value)));
  for (const watch of [early, await stream(url, '/v1/watch/app?after=0')]) {
    await until(() => expect(watch.events()).toHaveLength(7));
    const changes = watch.events().slice(1);
    expect(changes.map(({ keys: [{ value }] }) => value)).toEqual(values);
    expect(changes.map(({ id }) => id.split(':')[1]).join('')).toBe('123456');
  }
});

test('a client gets the changes that its polls had no room for', async () => {
  let hasRoom = true;
  let looks = 0;
  const { open } = RequestBudget.prototype;
  const spy = vi.spyOn(RequestBudget.prototype, 'open').mockImplementation(function (name) {
    return { ...open.call(this, name), hasRoom: () => hasRoom || ++looks < 0 };
  });
  onTestFinished(() => spy.mockRestore());
  const { leader, url } = await served();
  const { feed: machine } = await connected({ urls: url });
  const keys = new KvClient({ proposer: leader, machine, namespace: 'app' });
  const next = keys.watch({ key: 'k' }, { after: 0 })[Symbol.asyncIterator]().next();
  const arrived = vi.fn();
  void next.then(arrived);
  hasRoom = false;
  await keys.set('k', 1);
  // The member has answered one poll without changes, and has the next one.
  await until(() => expect(looks).toBeGreaterThan(12));
  expect(arrived).not.toHaveBeenCalled();
  hasRoom = true;
  expect((await next).value).toMatchObject({ revision: 1 });
});
