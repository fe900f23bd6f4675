// Workers of node:cluster open one member, and the primary prints what each has got.
// The arguments are a folder, and what they have in common: `same` for the subfolder and the
// member's port, `own` for that port, and `http` for the HTTP port.
import cluster from 'node:cluster';
import { once } from 'node:events';
import { join } from 'node:path';
import { openCluster } from 'coxswain/cluster';
import { freePort } from '../support/tcp/members.ts';

const [root = '', which] = process.argv.slice(2);
if (cluster.isPrimary) {
  const common = `127.0.0.1:${await freePort()}`;
  const start = async () => {
    const own = { MEMBERS: `a=127.0.0.1:${await freePort()}`, HTTP: common };
    const worker = cluster.fork(which === 'http' ? own : { MEMBERS: `a=${common}` });
    return (await once(worker, 'message'))[0];
  };
  const results = await Promise.all(which === 'same' ? [start(), start()] : [start()]);
  results.push(await start());
  console.log(results.sort().join());
  for (const worker of Object.values(cluster.workers ?? {})) worker?.process.kill('SIGKILL');
} else {
  const data = join(root, which === 'same' ? 'data' : `${process.pid}`);
  const refused = ({ code, message }) => `${code} ${message.includes('shared: true')}`;
  // The test compares stderr too, where a busy host would cause a stall warning.
  const node = { stall: { storeMs: 600_000, applyMs: 600_000, loopMs: 600_000 } };
  const { HTTP: http, MEMBERS: members } = process.env;
  const opening = openCluster({ data, members, http, node });
  process.send?.(await opening.then((opened) => opened.ready()).then(() => 'open', refused));
}
