// Three members behind one HTTPS address, with Prometheus. The files to copy are member.sh,
// tokens.json, nginx.conf and prometheus.yml. This program runs them on loopback until Ctrl-C.
//   npm run example -- deployment
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { parseArgs } from 'node:util';
import { adviceFor, LocalDeployment } from './local-deployment.ts';
import { IDS } from './local-files.ts';

parseArgs({ options: {} });
if (adviceFor('nginx', 'openssl') !== undefined) {
  console.error(adviceFor('nginx', 'openssl', 'prometheus'));
  process.exit(1);
}

const folder = mkdtempSync(join(tmpdir(), 'coxswain-deployment-'));
process.once('exit', () => rmSync(folder, { recursive: true, force: true, maxRetries: 5 }));
for (const signal of ['SIGINT', 'SIGTERM', 'SIGHUP']) process.once(signal, () => process.exit(0));

const deployment = await LocalDeployment.create(folder);
await Promise.all(IDS.map((id) => deployment.start(id)));
await deployment.start('nginx');
const withoutPrometheus = adviceFor('prometheus');
if (withoutPrometheus === undefined) await deployment.start('prometheus');

await deployment.command(['set', 'prod.shop/timeoutMs', '3000']);
console.log(await deployment.command(['members']));
console.log(`
The page:   ${deployment.urlOf('nginx')}/inspector/, with the token in operator.token
Prometheus: ${withoutPrometheus ?? deployment.urlOf('prometheus')}
The files:  ${folder}

In another terminal:
`);
for (const [name, value] of Object.entries(deployment.variables)) {
  console.log(`  export ${name}='${value}'`);
}
console.log(
  '  npx coxswain get prod.shop/timeoutMs\n\nCtrl-C stops everything, and deletes the files.',
);
