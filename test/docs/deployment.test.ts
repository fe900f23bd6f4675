import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';

const read = (path) => readFileSync(new URL(`../../${path}`, import.meta.url), 'utf8');
const nginx = read('examples/25-deployment/nginx.conf');

test("the guide to the centre shows the deployment's nginx.conf", () => {
  expect(/```nginx\n(.*?)```/s.exec(read('docs/guide/config-centre.md'))[1]).toBe(nginx);
});

test('that file has each setting of the table under "Load balancers"', () => {
  const section = read('docs/guide/replicate-sites.md')
    .split('### Load balancers')[1]
    .split('\n#')[0];
  const settings = section.match(/(?<=`)[a-z_]+ [^`]+;(?=`)/g);
  expect(settings).toHaveLength(4);
  for (const setting of settings) expect(nginx).toContain(setting);
});
