// Seeds with which a search has found a bug in the replication between sites.
import { expect, test } from 'vitest';
import { simulateFleet } from '../../tools/sim/fleet/simulate-fleet.ts';
import { drawLinksPlan, drawPlan, drawUnequalPlan } from '../../tools/sim/sites/draw-plan.ts';
import { simulateMerges } from '../../tools/sim/sites/simulate-merges.ts';
import { simulateSites } from '../../tools/sim/sites/simulate-sites.ts';

test('a field that returns after a restore and equal creations has a recorded guess', async () => {
  const { broken, events } = await simulateMerges(drawPlan(1798981667872, true));
  expect(broken).toBeUndefined();
  expect(events).toHaveProperty(['fields revived by a recorded guess, with a restore']);
});

test.each([152000041, 152100023])(
  'idle sites stop writing although their followers lag behind each header, with the seed %i',
  async (seed) => {
    expect((await simulateSites(drawLinksPlan(seed))).broken).toBeUndefined();
  },
);

test('a header that a device cannot place takes back what its restored hub has lost', async () => {
  expect((await simulateSites(drawUnequalPlan(152400041, true))).broken).toBeUndefined();
});

test("the response to a device's overtaken request tells the present grants", async () => {
  expect((await simulateSites(drawUnequalPlan(153000385, true))).broken).toBeUndefined();
});

test('a restored peer lacks a write although its own lost version has replaced it', async () => {
  expect((await simulateSites(drawPlan(153100076, true))).broken).toBeUndefined();
});

test('a removed field does not fall back to a value that a slow clock has replaced', async () => {
  expect((await simulateMerges(drawPlan(96000089, true))).broken).toBeUndefined();
});

test('a purge before version 18 keeps a deletion that is still in the history', async () => {
  expect((await simulateSites(drawUnequalPlan(96000268, false))).broken).toBeUndefined();
});

test.each([1799524035019, 1799524035028])(
  'devices that catch up do not flood their hub with outdated merges, with the seed %i',
  async (seed) => {
    expect((await simulateFleet(seed)).broken).toBeUndefined();
  },
);
