// Writes the folders of three members in the middle of a release. Two stand-ins have differed, the
// timers are held, and only the snapshot of c has a proven state:
// tsx --tsconfig tsconfig.dev.json test/released/make-stand-ins.ts FOLDER
// stand-ins.tar.gz has them without the files `spare`, `lock` and `lock-in-process`.
import { join } from 'node:path';
import { openCluster } from 'coxswain/cluster';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { Cents, Euros } from './stand-ins.ts';

const [, , target = ''] = process.argv;
const ids = ['a', 'b', 'c'];
const members = (await findAddresses(3)).map((address, at) => `${ids[at]}=${address}`).join();
const open = (id: string) => {
  const till = (id === 'c' ? Euros : Cents) as typeof Euros;
  return openCluster({ data: join(target, id), id, members, machines: { till } });
};
const [a, b, c] = await Promise.all([open('a'), open('b'), open('c')]);
await Promise.all([a.ready(), b.ready(), c.ready()]);
for (let left = 7; left > 0; left--) await c.machines.till.pay(1);
await c.close();
await Promise.all([a.close(), b.close()]);
