// How a restore reads from a store that fails.
import { Readable } from 'node:stream';
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { StoreSource } from '../../../src/maintenance/archive/store-source.ts';

/** `statusOf` gives the HTTP status with which a request fails, if it does. */
function setUp(statusOf) {
  const [clock, requests] = [new ManualClock(), []];
  const request = async (name) => {
    requests.push(name);
    const statusCode = await statusOf(name, clock);
    if (statusCode) throw Object.assign(new Error(`status ${statusCode}`), { statusCode });
  };
  const content = () => Readable.from([Buffer.of(7)]);
  const store = {
    list: () => request('').then(() => ['a']),
    openObject: (name) => request(name).then(() => ({ bytes: 1, content: content() })),
  };
  const source = new StoreSource(store, 'store', undefined, clock);
  const run = (promise) => clock.run(promise, 50_000);
  return {
    requests,
    list: () => run(source.list()),
    read: (name) => run(source.readStart(name, 1)),
  };
}

test('a listing and a download each outlast an outage of ten seconds', async () => {
  const { list, read } = setUp((name, clock) => clock.now() < (name ? 20_000 : 10_000) && 503);
  expect(await list()).toEqual(['a']);
  expect((await read('a')).start).toEqual(Buffer.of(7));
});

test('a request that the store refuses is not retried', async () => {
  const { read, requests } = setUp(() => 403);
  await expect(read('a')).rejects.toMatchObject({ code: 'ERR_STORE_FAILED', retryable: false });
  expect(requests).toEqual(['a']);
});

test('a store that falls silent is given up once, and not again for each file', async () => {
  const timeOut = (_, clock) => new Promise((resolve) => clock.after(30_000, () => resolve(504)));
  const { read, requests } = setUp(timeOut);
  for (const name of 'ab') await expect(read(name)).rejects.toThrow('Try again');
  expect(requests).toEqual(['a', 'absent.probe']);
});

test('one file that always fails does not make the others unreadable', async () => {
  const { read } = setUp((name) => name === 'a' && 500);
  await expect(read('a')).rejects.toThrow('status 500');
  expect((await read('b')).bytes).toBe(1);
});
