// A release with `previous` on members with real folders and ports, while calls never stop.
import { expect, test } from 'vitest';
import { First, Second } from '../support/cluster/seats.ts';
import {
  allReady,
  freeAddress,
  listOf,
  open,
  PATIENTLY,
  recordingLogger,
} from '../support/open-cluster/members.ts';

test('a release with previous fails no call of a worker, and keeps every result', async () => {
  const optionsOf = await listOf('abc');
  const http = { a: await freeAddress(), b: await freeAddress(), c: await freeAddress() };
  const { lines, logger } = recordingLogger();
  const members = {};
  const start = async (id, box) => {
    await members[id]?.close();
    members[id] = await open({ ...optionsOf(id), http: http[id], logger, machines: { box } });
  };
  await Promise.all([...'abc'].map((id) => start(id, First)));
  await allReady(Object.values(members));
  const urls = Object.values(http).map((address) => `http://${address}`);
  const worker = await open({ urls, machines: { box: First } });
  await worker.ready();

  const results: unknown[] = [];
  let [sent, isOn] = [0, true];
  const write = async () => {
    while (isOn) {
      const number = sent++;
      const booking = worker.machines.box.book([`seat ${number}`, `guest ${number}`]);
      results[number] = await booking.catch(String);
    }
  };
  const writers = [write(), write(), write()];
  const moreCalls = async () => {
    const before = sent;
    await expect.poll(() => sent, PATIENTLY).toBeGreaterThan(before + 20);
  };
  for (const id of 'abc') {
    await moreCalls();
    await start(id, Second);
    await members[id].ready();
  }
  // Only the second version has this query.
  await expect.poll(() => members.a.machines.box.seatOf('guest 0'), PATIENTLY).toBe('seat 0');
  await moreCalls();
  isOn = false;
  await Promise.all(writers);

  // Each booking returns the number of seats that are taken.
  expect(new Set(results)).toEqual(new Set(results.map((_, at) => at + 1)));
  for (const { machines } of Object.values(members)) {
    const seats = await Promise.all(results.map((_, at) => machines.box.seatOf(`guest ${at}`)));
    expect(seats).toEqual(results.map((_, at) => `seat ${at}`));
  }
  expect(lines.filter((line) => /differs|another build|another outcome/.test(line))).toEqual([]);
}, 90_000);
