// A restored cluster continues at a revision that it has never given out.
import { skipLostRevisions } from 'coxswain/sync';
import { ManualClock } from 'coxswain/testkit';
import { expect, test } from 'vitest';
import { Site } from '../../support/sync/site.ts';

const ORIGIN_MS = Date.UTC(2026, 0);
const DAY_MS = 86_400_000;

test.each([
  ['follows from the time of day', ORIGIN_MS + DAY_MS, DAY_MS * 100],
  ['is a billion further if the clock is too early', 0, 1e9 + 1],
  ['is a billion further if the clock is too late', Date.UTC(2100, 0), 1e9 + 1],
])('the revision after a restore %s', async (_, wallMs, revision) => {
  const { machine, options, versions } = await Site.create('eu');
  await versions.createVersion('k', 1);
  const clock = Object.assign(new ManualClock(), { wallMs: () => wallMs });
  expect(await skipLostRevisions(options.proposer, machine, { clock })).toBe(revision);
  expect(machine.siteLog.closed).toMatchObject([{ site: 'eu@1', end: 1 }]);
  expect(await versions.getCurrent('k')).toMatchObject({ content: 1, revision: 1 });
});
