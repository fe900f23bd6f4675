import { spawnSync } from 'node:child_process';
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { expect, test } from 'vitest';
import { blockWith } from '../../tools/hosts/guides.ts';
import { tempFolder } from '../support/open-cluster/members.ts';

const read = (path) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');
const nginx = read('examples/25-deployment/nginx.conf');

test("the guide to the centre shows the deployment's nginx.conf", () => {
  expect(/```nginx\n(.*?)```/s.exec(read('docs/guide/config-centre.md'))[1]).toBe(nginx);
});

test('that file has each setting of the table under "Load balancers"', () => {
  const section = read('docs/guide/sites.md').split('### Load balancers')[1].split('\n#')[0];
  const settings = section.match(/(?<=`)[a-z_]+ [^`]+;(?=`)/g);
  expect(settings).toHaveLength(4);
  for (const setting of settings) expect(nginx).toContain(setting);
});

test.each(['production', 'config-centre'])('in %s, SIGTERM reaches the member itself', (guide) => {
  expect(blockWith(guide, 'coxswain serve')).toMatch(/^exec node_modules\S+coxswain serve/m);
});

test('the second job of a promotion fails if the plan is missing', () => {
  const job = blockWith('config-centre', '--if-revision "$revision"');
  const cwd = tempFolder();
  const run = () => spawnSync('sh', ['-c', job], { cwd }).status;
  expect(run()).toBe(1);
  writeFileSync(join(cwd, 'plan.txt'), 'Dry run, nothing was written');
  expect(run()).toBe(0);
});
