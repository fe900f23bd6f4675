// An admin uses every part of the machines tab, with the keyboard alone.
import { expect } from 'vitest';
import type { Browser } from '../browser/browser.ts';
import { editableOffice } from './office.ts';
import { confirm, look, MARKUP, signIn } from './visits.ts';

export async function tourMachines(browser: Browser, size): Promise<void> {
  const { api, cluster, office, read, url } = await editableOffice({ base: '/behind/a-proxy' });
  await office.book(['4712', { email: 'ben', cents: 4500n, at: new Date(0), note: MARKUP }]);
  await office.remind(3_600_000);
  await office.send({ to: MARKUP });
  const consumer = cluster.consume('office', 'mail', () => Promise.reject(new Error('no route')));
  const dead = async () => (await api.messages({ state: 'dead' })).entries;
  await expect.poll(dead, { timeout: 20_000 }).toHaveLength(1);
  await consumer.stop();
  const anna = await signIn(browser, url, 'anna', { tab: 'Machines' }, size);
  await anna.press('Parts of bookings');
  await anna.press('Parts of bookings/4711');
  await anna.sees(/cents bigint 900/);
  await look(anna, 'tree');

  await anna.press('Edit bookings/4711/cents');
  await anna.isAt('Value');
  await look(anna, 'patch-input');
  await anna.fill('Value', '90');
  await anna.press('Review');
  await anna.isAt('Change the type');
  await anna.fill('Reason', 'ticket 88');
  await anna.enter();
  await anna.sees(/Agree to the change of type.*\+ 90 .*cents: bigint → number/);
  await look(anna, 'patch-type');
  await anna.check('Change the type');
  await anna.press('Save');
  await anna.sees(/Saved as patch 1\..*cents number 90/);

  await anna.press('bookings');
  await anna.choose('Search by', 1);
  await anna.fill('Search for', 'be');
  await anna.enter();
  await anna.sees(/Reverse (Key email cents at note )?4712/);
  await look(anna, 'search');
  await anna.press('4712');
  await anna.press('Add');
  await anna.isAt('Key');
  await anna.fill('Key', 'seat');
  await anna.fill('Value', '"12C"');
  await anna.press('Review');
  await confirm(anna, MARKUP);
  await anna.sees(/Saved as patch 2\..*seat string "12C"/);
  await anna.press('note');
  await anna.sees(/4712 \/ note/);
  await anna.press('Delete');
  await confirm(anna, 'unused');
  await anna.sees(/deletes the field bookings\/4712\/note/);
  await anna.check('Change the type');
  await anna.press('Delete');
  await anna.sees(/Saved as patch 3\. office \/ bookings \/ 4712 object \(4\)/);

  await anna.press('Patches');
  await anna.press('Undo patch 1');
  await anna.sees(/Undo patch 1: bookings\/4711\/cents - 90 \+ \{/);
  await confirm(anna, 'wrong booking');
  await anna.sees(/Patch 1 is undone.*4 \(undoes 1\).*ticket 88 undone/);
  await look(anna, 'patches');
  expect(await read('bookings/4711/cents')).toBe('{"$bigint":"900"}');

  await anna.press('Query');
  await anna.fill('Input', '"seats"');
  await anna.enter();
  await anna.sees(/"\$map": \[ \[ 12, "ann"/);
  await look(anna, 'query');
  await anna.press('Timers');
  await anna.sees(/ring .*"3600000"/);
  await anna.press('Messages');
  await anna.sees(/dead.*no route.*onerror/);
  await look(anna, 'messages');
  const [{ id }] = await dead();
  await anna.press(`Retry ${id}`);
  await anna.press('Retry');
  await anna.sees(/The message is pending again/);
  expect(await dead()).toEqual([]);
  await anna.press(`Cancel ${id}`);
  await anna.press('Cancel the message');
  await anna.sees(/The message is cancelled/);
  const { complaints, requests } = anna.tab;
  expect(requests.filter((one) => one.includes('0123456789abcdef'))).toEqual([]);
  const expected = /status of 401|status of 400.*\/patches$|^\[DOM\] Password/;
  expect(complaints.filter((one) => !expected.test(one))).toEqual([]);
}
