// Field marks far beyond what their labels can hold, and across a restore.
import { expect, test } from 'vitest';
import { MergingSites } from '../../support/sync/merging-sites.ts';

const fieldsOf = (count: number, value: (at: number) => unknown) =>
  Object.fromEntries(Array.from({ length: count }, (_, at) => [`f${at}`, value(at)]));

test('a third site merges 300 writes of two others to 1,000 fields exactly', async () => {
  const sites = await MergingSites.open({ eu: {}, us: {}, ap: {} });
  const wanted: Record<string, unknown> = fieldsOf(1000, () => 0);
  await sites.set('eu', wanted);
  await sites.send('eu', 'us');
  for (let at = 0; at < 300; at++) {
    const name = at % 3 === 0 ? `new ${at}` : `f${(at * 7) % 1000}`;
    wanted[name] = at % 3 === 1 ? undefined : at;
    await sites.change(at % 2 === 0 ? 'eu' : 'us', { [name]: wanted[name] });
  }
  await sites.send('eu', 'ap');
  await sites.send('us', 'ap');
  expect(await sites.settled()).toEqual(wanted);
  expect(await sites.guesses()).toEqual([]);
});

test('with room for one label, old marks become vague, and no added field is lost', async () => {
  const sites = await MergingSites.open({ eu: {}, us: {}, ap: {} });
  const labels = fieldsOf(63, () => 'mine') as Record<string, string>;
  await sites.set('eu', { removed: 0 });
  await sites.send('eu', 'us');
  for (let count = 1; count <= 300; count++) {
    await sites.at.eu.keys().set('k', { removed: 0, ...fieldsOf(count, () => 1) }, { labels });
  }
  await sites.set('us', { own: 1 });
  await sites.send('eu', 'ap');
  expect(sites.at.ap.latest('k')?.labels).toEqual({ ...labels, 'field-marks': expect.any(String) });
  await sites.send('us', 'ap');
  expect(sites.at.ap.get('k')).toEqual({ removed: 0, own: 1, ...fieldsOf(300, () => 1) });
  expect(await sites.guesses()).toContain('/removed');
  expect(await sites.guesses()).not.toContain('/f299');
});

test('the marks in a stored merge follow its writes into a new epoch', async () => {
  const sites = await MergingSites.open({ eu: {}, us: {}, ap: {} });
  await sites.set('us', { a: 0 });
  await sites.send('us', 'eu');
  await sites.change('eu', { own: 1 });
  await sites.change('us', { b: 1 });
  await sites.send('us', 'eu');
  await sites.world.value(sites.at.eu.engine.beginEpoch());
  await sites.change('us', { a: undefined });
  await sites.send('eu', 'ap');
  await sites.send('us', 'ap');
  expect(await sites.settled()).toEqual({ b: 1, own: 1 });
  expect(await sites.guesses()).toEqual([]);
});
