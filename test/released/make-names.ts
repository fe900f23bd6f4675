// Writes the lists for names.e2e.test.ts from a checkout of the last release.
// tsx test/released/make-names.ts CHECKOUT
import { writeFileSync } from 'node:fs';
import { LAST_RELEASE } from '../../tools/upgrade/builds.ts';
import { exportedApi } from './exported-api.ts';

const all = Object.entries(exportedApi(process.argv[2]));
const open = all.filter(([, { isPublic }]) => isPublic);
const lists = {
  names: all.map(([name, { members }]) => [name, ...members]),
  required: open
    .filter(([, { isInterface, required }]) => isInterface && required.length > 0)
    .map(([name, { required }]) => [name, ...required]),
  unions: open.flatMap(([name, { unions }]) =>
    Object.entries(unions).map(([field, values]) => [name + field, ...values.map(encodeURI)]),
  ),
};
for (const [kind, rows] of Object.entries(lists)) {
  const lines = rows.map((row) => `${row.join(' ')}\n`).sort();
  writeFileSync(new URL(`${LAST_RELEASE}-${kind}.txt`, import.meta.url), lines.join(''));
}
