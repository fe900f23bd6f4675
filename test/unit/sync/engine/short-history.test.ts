import { expect, test } from 'vitest';
import { loggerInto } from '../../../support/sync/merging-sites.ts';
import { SyncWorld } from '../../../support/sync/sync-world.ts';

test.each([
  [999, [999, 2]],
  [1000, [2]],
])('a site whose keepRevisions goes from %i to 2 warns of %j', async (keepRevisions, warned) => {
  const [world, lines] = [new SyncWorld(), []];
  const engine = { logger: loggerInto(lines) };
  const site = await world.site('eu', { settings: { keepRevisions }, engine });
  await site.proposer.propose({ type: 'configure', settings: { keepRevisions: 2 } });
  await world.clock.advance(180_000);
  await world.close();
  const warnings = lines.filter(({ level }) => level === 'warn');
  expect(warnings.map(({ fields }) => fields.keepRevisions)).toEqual(warned);
});
