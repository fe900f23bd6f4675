// The guide on platforms promises only what `npm run tool -- hosts` tries.
import { expect, test } from 'vitest';
import { readGuide } from '../../tools/hosts/guides.ts';
import { HOSTS } from '../../tools/hosts/hosts.ts';

test('the guide on platforms lists exactly the hosts of npm run tool -- hosts', () => {
  const [, table = ''] =
    /\| host \| setup \|\n.*\n((?:\|.*\n)+)/.exec(readGuide('platforms')) ?? [];
  const listed = [...table.matchAll(/^\| (.+?) \|/gm)].map(([, title]) => title);
  expect(listed).toEqual(HOSTS.map(({ title }) => title));
});
