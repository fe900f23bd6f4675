// A process that fills a store until it refuses, or that opens such a store again. It prints what
// it has seen as JSON. With `containerMib` it is told that its container has so much memory.
import { createReadStream, createWriteStream } from 'node:fs';
import { join } from 'node:path';
import { pipeline } from 'node:stream/promises';
import { FileVersionStore } from '../../../src/file/index.ts';
import { grantLease, KvClient, proposeWrites } from '../../../src/kv/index.ts';

const { containerMib, folder, hostMib = 0, kind, role } = JSON.parse(process.argv[2] ?? '{}');
if (containerMib !== undefined) process.constrainedMemory = () => containerMib * 2 ** 20;
/** Live data of the host, on the heap. */
const host = Array.from({ length: hostMib * 8 }, () => new Array(16_384).fill(0.5));

const store = await FileVersionStore.open(join(folder, 'store'), {}, { requestTimeoutMs: 60_000 });
const { machine } = store;
const lease = await grantLease(store, 3_600_000);
const [short, long] = [Buffer.alloc(kind === 'short' ? 900 : 10), Buffer.alloc(4200)];
const FIELDS = {
  short: () => ({ content: short }),
  long: () => ({ content: long }),
  leased: () => ({ content: short, lease }),
  expiring: () => ({ content: short, keepMs: 3_600_000 }),
  authored: (at) => ({ content: short, by: `user ${at}` }),
};
const BATCH = 100;

function write(first: number, fields) {
  const writes = Array.from({ length: BATCH }, (_, at) => {
    return { namespace: 'app', key: `key ${first + at}`, ...fields(first + at) };
  });
  return proposeWrites(store, { writes });
}

async function fill() {
  let keys = 0;
  let refusal: unknown;
  const writer = async () => {
    while (refusal === undefined) {
      keys += BATCH;
      await write(keys - BATCH, FIELDS[kind]).catch(({ code, message }) => {
        refusal = `${code} ${message}`;
      });
    }
  };
  await Promise.all(Array.from({ length: 16 }, writer));
  return { refusal, keys: machine.revision };
}

/** Installs a snapshot over the same state, as a follower does, and then makes room. */
async function recover() {
  const keys = machine.revision;
  const refusal = await write(-BATCH, FIELDS[kind]).catch(({ code }) => code);
  const file = join(folder, 'snapshot');
  await pipeline(machine.snapshot(), createWriteStream(file));
  for (let round = 0; round < 2; round++) await machine.restore(createReadStream(file));
  for (let at = 0; at < keys / 2; at += BATCH) await write(at, () => ({ delete: true }));
  await store.propose({ type: 'compact', revision: machine.revision });
  const { version } = await new KvClient({ proposer: store, namespace: 'app' }).set('again', 1);
  return { refusal, keys, isWritable: version === 1 };
}

const seen = await (role === 'fill' ? fill() : recover());
await store.close();
const peakMib = Math.round(process.resourceUsage().maxRSS / 1024);
console.log(JSON.stringify({ ...seen, peakMib, hostMib: host.length / 8 }));
