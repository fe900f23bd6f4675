// Two workers of node:cluster open a transport at one address, and print what has happened.
import cluster from 'node:cluster';
import { once } from 'node:events';
import { TcpTransport } from 'coxswain/tcp';
import { freePort, identity } from '../../support/tcp/members.ts';

if (cluster.isPrimary) {
  const ADDRESS = `127.0.0.1:${await freePort()}`;
  for (const _ of ['first', 'second']) {
    console.log((await once(cluster.fork({ ADDRESS }), 'message'))[0]);
  }
  for (const worker of Object.values(cluster.workers ?? {})) worker?.process.kill();
} else {
  const opening = new TcpTransport().open(identity('a', `${process.env['ADDRESS']}`), () => {});
  process.send?.(await opening.then(() => 'listens').catch(({ cause }) => cause.code));
}
