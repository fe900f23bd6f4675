import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { LogUpkeep } from '../../../src/disk/log/log-upkeep.ts';

function startWith(freeBytes: () => Promise<number>) {
  const clock = new ManualClock();
  const record = async () => undefined;
  const fail = (cause: unknown) => {
    throw cause;
  };
  return { clock, upkeep: new LogUpkeep({ clock, record, freeBytes }, fail) };
}

test('a log that is not written to learns that there is room again, from being asked', async () => {
  let [free, looks] = [5, 0];
  const { clock, upkeep } = startWith(async () => {
    looks++;
    return free;
  });
  await upkeep.look();
  free = 7;
  expect([upkeep.health, looks]).toEqual([{ freeBytes: 5 }, 1]);
  await clock.advance(200);
  for (let at = 0; at < 9; at++) expect(upkeep.health).toEqual({ freeBytes: 5 });
  await clock.settle();
  expect([upkeep.health, looks]).toEqual([{ freeBytes: 7 }, 2]);
  await clock.advance(10_000);
  expect(looks).toBe(2);
});

test('a look keeps what is learned of writes meanwhile, and may fail', async () => {
  const answers: ((bytes: number) => void)[] = [];
  const { clock, upkeep } = startWith(() => new Promise((resolve) => void answers.push(resolve)));
  const look = upkeep.look();
  await upkeep.written(2, 4, false);
  for (const answer of answers) answer(5);
  await look;
  expect(upkeep.health).toEqual({ freeBytes: 5, lastSyncMs: 4 });
  await clock.advance(10_000);
  const broken = startWith(() => Promise.reject(new Error('nobody knows')));
  await broken.upkeep.look();
  expect(broken.upkeep.health).toEqual({});
});
