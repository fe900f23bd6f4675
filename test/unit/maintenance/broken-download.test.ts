import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { StoreSource } from '../../../src/maintenance/archive/store-source.ts';

test('a restore outlasts three seconds in which every download breaks off', async () => {
  const clock = new ManualClock();
  const endMs = clock.now() + 3000;
  async function* content() {
    yield Buffer.from('a');
    if (clock.now() < endMs) throw new Error('aborted');
    yield Buffer.from('b');
  }
  const store = { openObject: async () => ({ bytes: 2, content: content() }) };
  const source = new StoreSource(store, 'store', undefined, clock);
  expect(String((await clock.run(source.readStart('file', 9))).start)).toBe('ab');
});

test.each([
  ['stays silent is not asked for the file again', 'silent', 1, /Try again when the store/],
  ['answers again is asked for the file again', 'up', 2, /^ab$/],
  ['refuses one request slowly is asked for the file again', 'restarting', 2, /^ab$/],
])('after a stalled download, a server that %s', async (_, server, downloads, outcome) => {
  const clock = new ManualClock();
  const timeOut = () => new Promise((_, reject) => clock.after(30_000, () => reject('timeout')));
  const asked = [];
  async function* content() {
    yield Buffer.from('a');
    if (asked.length === 1) await timeOut();
    yield Buffer.from('b');
  }
  const openObject = async (name) => {
    if (asked.push(name) === 2 && server === 'restarting') {
      await new Promise((_, reject) => clock.after(2000, () => reject(new Error('Bad Gateway'))));
    }
    return asked.length > 1 && server === 'silent' ? timeOut() : { bytes: 2, content: content() };
  };
  const reading = new StoreSource({ openObject }, 'store', undefined, clock).readStart('file', 9);
  expect(await clock.run(reading.then(({ start }) => String(start), String))).toMatch(outcome);
  expect(asked.filter((name) => name === 'file')).toHaveLength(downloads);
});

test.each([
  ['answers nothing else fails the restore first', false, /Try again when the store/],
  ['answers other requests is waited for', true, /^ab$/],
])('a server that pauses each download for 50 s and %s', async (_, isUp, outcome) => {
  const clock = new ManualClock();
  async function* content() {
    yield Buffer.from('a');
    await new Promise((resolve) => clock.after(50_000, resolve));
    yield Buffer.from('b');
  }
  const openObject = async (name) => {
    return isUp || name === 'file' ? { bytes: 2, content: content() } : new Promise(() => {});
  };
  const reading = new StoreSource({ openObject }, 'store', undefined, clock).readStart('file', 9);
  const ended = reading.then(({ start }) => String(start), String);
  await clock.advance(isUp ? 100_000 : 49_000);
  expect(await Promise.race([ended, 'pending'])).toMatch(outcome);
});
