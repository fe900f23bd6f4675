// The files from make-birth.ts: version 11 of the keys, a birth id, and the label `sent-as`.
import { readFileSync, rmSync, statSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { fetchSigned } from '../support/http/own-token.ts';
import { freeAddress, open } from '../support/open-cluster/members.ts';
import { machines } from './birth.ts';
import { unpack } from './unpack.ts';

const ARCHIVE = 'kv-11';
const BIRTH = '130f1e5707deb2';

async function openMember(data: string) {
  const [address, http] = [await freeAddress(), await freeAddress()];
  const member = await open({ data, members: `a=${address}`, http, machines });
  await member.ready();
  return { member, url: `http://${http}` };
}

test('birth.json of format 1 is accepted as it is, and is not written again', async () => {
  const data = join(unpack(ARCHIVE, 'a'), 'a');
  const { ino } = statSync(join(data, 'birth.json'));
  await (await openMember(data)).member.close();
  expect(statSync(join(data, 'birth.json')).ino).toBe(ino);
});

test('a snapshot of version 11 has the birth id, and replaces a lost birth.json', async () => {
  const data = join(unpack(ARCHIVE, 'a'), 'a');
  const file = join(data, 'birth.json');
  rmSync(file);
  await (await openMember(data)).member.close();
  expect(JSON.parse(readFileSync(file, 'utf8'))).toMatchObject({ birth: BIRTH });
});

test('a log of version 11 replays with the random numbers that its machines drew', async () => {
  const { member } = await openMember(join(unpack(ARCHIVE, 'a'), 'a'));
  expect(await member.machines.left.all()).toEqual([0.6863787230104208, 0.594530439702794]);
  expect(await member.machines.right.all()).toEqual([0.5525141204707325]);
});

test('a stored value with the label sent-as is listed with its text and its value', async () => {
  const { url } = await openMember(join(unpack(ARCHIVE, 'a'), 'a'));
  const listed = await (await fetchSigned(`${url}/v1/keys/places`)).text();
  expect(listed).toContain('"text":"10115","value":10115');
});

test('a cache with a birth id tells its cluster from one with the same history', async () => {
  const root = unpack(ARCHIVE, 'flags.json');
  const { member } = await openMember(join(root, 'twin'));
  await member.keys('flags').set('beta', false);
  await member.keys('places').set('postcode', 10115);
  await member.keys('flags').delete('beta');
  const live = await member.live('flags', { cache: join(root, 'flags.json') });
  expect([live.get('beta'), live.state.error?.code]).toEqual([true, 'ERR_WRONG_CLUSTER']);
});
