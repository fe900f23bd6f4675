// Writes the folder of a member with a birth id, and the cache of a `live` that has followed it:
// tsx --tsconfig tsconfig.dev.json test/released/make-birth.ts FOLDER
// kv-11.tar.gz has them without the files `spare`, `lock` and `lock-in-process`.
import { join } from 'node:path';
import { openCluster } from 'coxswain/cluster';
import { findAddresses } from '../../bench/processes/addresses.ts';
import { machines } from './birth.ts';

const [, , target = ''] = process.argv;
const [address, http] = await findAddresses(2);
const data = join(target, 'a');
const member = await openCluster({ data, members: `a=${address}`, http, machines });
await member.keys('flags').set('beta', true);
await fetch(`http://${http}/v1/keys/places/postcode`, { method: 'PUT', body: '10115' });
await member.machines.left.roll(undefined);
await member.node?.takeSnapshot();

const worker = await openCluster({ urls: `http://${http}`, machines });
await worker.machines.left.roll(undefined);
await worker.machines.right.roll(undefined);
await worker.live('flags', { cache: join(target, 'flags.json') });
console.log(await worker.machines.left.all(), await worker.machines.right.all());
await worker.close();
// A close would take another snapshot, and the last rolls are to be replayed from the log.
process.exit();
