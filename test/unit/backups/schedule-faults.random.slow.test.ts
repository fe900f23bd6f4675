// Schedules with clock steps, lost answers, locks, full stores and restarts. The model knows the
// true order of the backups, and reads no names.
import { PassThrough } from 'node:stream';
import { buffer } from 'node:stream/consumers';
import { scheduleBackups } from 'coxswain/maintenance';
import { ManualClock } from 'coxswain/testkit';
import * as fc from 'fast-check';
import { beforeAll, expect, test } from 'vitest';
import { World } from '../../support/cluster/nodes.ts';
import { howMany } from '../../support/how-many.ts';

const MINUTE_MS = 60_000;
const PERIOD_MS = 6 * MINUTE_MS;
const STEP = fc.record({
  fault: fc.constantFrom('none', 'put', 'answer', 'list', 'remove'),
  offset: fc.constantFrom(0, 0, 0, 0.4, -0.4, 1, -3, 8, 100_000),
  restarts: fc.boolean(),
  minutes: fc.integer({ min: 1, max: 9 }),
});
const STORY = fc.record({
  keep: fc.integer({ min: 1, max: 4 }),
  store: fc.constantFrom('ordinary', 'small', 'locking'),
  steps: fc.array(STEP, { minLength: 4, maxLength: 12 }),
});

let sample: Buffer;
beforeAll(async () => {
  const world = new World('a');
  await world.open('a');
  const [node, stream] = [await world.elect('a'), new PassThrough()];
  [sample] = await world.value(Promise.all([buffer(stream), node.backup(stream)]));
  await world.close();
});

class ModelStore {
  /** All backups that were ever stored, and those that still are, oldest first. */
  made = [];
  present = [];
  violations = [];
  fault = 'none';

  constructor(clock, { keep, store }) {
    this.clock = clock;
    this.keep = keep;
    this.room = store === 'small' ? keep + 1 : Number.POSITIVE_INFINITY;
    this.lockMs = store === 'locking' ? 16 * PERIOD_MS : 0;
  }

  async put(name, content) {
    this.#failAt('put');
    if ((await buffer(content)).length < sample.length) return;
    if (this.present.length >= this.room) throw new Error('the store is full');
    const backup = { name, atMs: this.clock.now(), isConfirmed: this.fault !== 'answer' };
    this.made.push(backup);
    this.present.push(backup);
    this.#failAt('answer');
  }

  async list() {
    this.#failAt('list');
    return this.present.map(({ name }) => name).reverse();
  }

  async remove(name) {
    this.#failAt('remove');
    const backup = this.present.find((each) => each.name === name);
    if (backup === undefined) return;
    if (this.clock.now() < backup.atMs + this.lockMs) throw new Error('the backup is locked');
    if (backup.isConfirmed && backup === this.present.at(-1)) this.violations.push('the last went');
    this.present = this.present.filter((each) => each !== backup);
    if (backup.isConfirmed && this.present.length < this.keep) this.violations.push('too few stay');
  }

  #failAt(fault) {
    if (this.fault === fault) throw new Error(`${fault} fails`);
  }
}

async function check(story) {
  const time = new ManualClock();
  let offsetMs = 0;
  const clock = {
    now: () => time.now(),
    wallMs: () => time.wallMs() + offsetMs,
    after: (ms, callback) => time.after(ms, callback),
    soon: (callback) => time.soon(callback),
  };
  const { keep, steps } = story;
  const to = new ModelStore(time, story);
  const node = {
    status: () => ({ cluster: 'shop', id: 'a' }),
    backup: async (into) => into.end(sample),
  };
  let end = async () => undefined;
  const restart = async () => {
    await end();
    const stop = new AbortController();
    const running = scheduleBackups({ node, to, everyMs: PERIOD_MS, keep, clock }).run(stop);
    end = () => Promise.all([stop.abort(), running]);
    await time.settle();
  };
  // An upload takes several turns, during which the clock must not run ahead.
  const pass = async (ms) => {
    for (let left = ms; left > 0; left -= MINUTE_MS) {
      await time.advance(Math.min(left, MINUTE_MS));
      await time.settle();
    }
  };
  await restart();
  for (const { fault, minutes, offset, restarts } of steps) {
    [to.fault, offsetMs] = [fault, offset * PERIOD_MS];
    if (restarts) await restart();
    await pass(minutes * MINUTE_MS);
  }
  [to.fault, offsetMs] = ['none', 0];
  await pass(2 * PERIOD_MS - (time.wallMs() % PERIOD_MS) - 1);
  const periods = keep + to.lockMs / PERIOD_MS;
  for (let period = 0; period < periods; period++) {
    const count = to.made.length;
    await pass(PERIOD_MS);
    await restart();
    expect(to.made.length - count, 'backups in a period without faults').toBe(1);
  }
  await end();
  expect(to.violations).toEqual([]);
  expect(to.present).toEqual(to.made.slice(-Math.max(keep, to.lockMs / PERIOD_MS)));
}

test('no fault costs the last backup, and afterwards exactly the newest backups stay', async () => {
  await fc.assert(fc.property(STORY, check), { numRuns: howMany(25, 500) });
});

test('a store that recovers from an outage keeps a newest backup that is dated ahead', async () => {
  const step = (fault, minutes, more = {}) => ({ fault, minutes, offset: 0, ...more });
  const steps = [
    step('none', 11),
    step('answer', 1),
    step('remove', 1, { offset: 8 }),
    step('put', 2, { restarts: true }),
  ];
  await check({ keep: 1, store: 'ordinary', steps });
});
