// Sites that lost their latest writes, because they were restored from a backup.
import { describe, expect, it } from 'vitest';
import { Site } from '../../support/sync/site.ts';

const contentOf = async (site: Site) => (await site.versions.getCurrent('k'))?.content;

/** A phone that has the latest version of a laptop, and the laptop as it was before. */
async function restored() {
  const [laptop, phone] = [await Site.create('laptop'), await Site.create('phone')];
  const backup = await Site.create('laptop');
  for (const site of [laptop, backup]) await site.versions.createVersion('k', 'Saturday');
  for (const day of ['Monday', 'Tuesday']) await laptop.versions.createVersion('k', day);
  await phone.receiver().receive(laptop.latest());
  return { laptop: backup, phone };
}

describe('a site that was restored from a backup', () => {
  it('begins an epoch when it receives a write that it has lost, and recovers it', async () => {
    const { laptop, phone } = await restored();
    expect(await laptop.receiver().receive(phone.latest())).toEqual({ type: 'taken' });
    expect(await contentOf(laptop)).toBe('Tuesday');
    expect(laptop.machine.siteLog.site).toMatch(/^laptop@[0-9a-f]{16}$/);
    expect(laptop.machine.siteLog.closed).toMatchObject([{ site: 'laptop@1', end: 1 }]);
  });

  it('writes versions after that which other sites apply', async () => {
    const { laptop, phone } = await restored();
    await laptop.receiver().receive(phone.latest());
    await laptop.versions.createVersion('k', 'new');
    expect(await phone.receiver().receive(laptop.latest())).toEqual({ type: 'taken' });
    expect(await contentOf(phone)).toBe('new');
    const { site } = laptop.machine.siteLog;
    await laptop.receiver().receive(phone.latest());
    expect(laptop.machine.siteLog.site, 'one epoch is enough').toBe(site);
  });

  it('refuses what knows its lost writes while its machine has no epochs', async () => {
    const { laptop, phone } = await restored();
    Object.assign(laptop.machine, { version: 2 });
    const error = {
      code: 'ERR_VERSION_RECORD',
      message: expect.stringContaining('knows a write of laptop@1 that never was'),
    };
    const received = laptop.receiver().receive(phone.latest());
    await expect(received).rejects.toMatchObject(error);
  });
});
