// A head office and two tills, each in its own process: npm run example -- hub-and-devices
import { randomBytes } from 'node:crypto';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { createServer } from 'node:http';
import type { AddressInfo } from 'node:net';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { openCluster } from 'coxswain/cluster';
import type { SyncEngine } from 'coxswain/sync';
import { Output, wantsColour } from '../01-memory-cluster/terminal/output.ts';
import { freePort } from '../08-three-processes/processes.ts';
import type { Order } from './till.ts';
import { TillProcess } from './till-process.ts';

const out = new Output(process.stdout, wantsColour(process.stdout, process.env));
const root = mkdtempSync(join(tmpdir(), 'coxswain-devices-'));
/** Each site is a cluster of one member. Only on a shared host does it need another port. */
const loneMember = async () => `a=127.0.0.1:${await freePort()}`;
const office = await openCluster({
  data: join(root, 'office'),
  members: await loneMember(),
  site: 'office',
  devices: true,
  token: randomBytes(24).toString('hex'), // guards the handler's other endpoints
});
const { devices } = office.sync as SyncEngine;
const catalogue = office.keys<number>('catalogue');
let isOnline = true;
const server = createServer((request, response) => {
  if (isOnline) office.handler(request, response);
  else request.destroy();
}).listen(0, '127.0.0.1');
await once(server, 'listening');
const tills: TillProcess[] = [];

async function addTill(shop: string): Promise<TillProcess> {
  const name = `${shop}-1`;
  const { secret } = await devices.add(name, {
    grants: [
      { may: 'read', namespaces: ['catalogue'] },
      { may: 'write', namespaces: [`${shop}.*`] },
    ],
  });
  const till = new TillProcess(`${shop}.orders`, {
    COXSWAIN_DATA: join(root, name),
    COXSWAIN_MEMBERS: await loneMember(),
    COXSWAIN_SITE: name,
    COXSWAIN_PEERS: `office=http://127.0.0.1:${(server.address() as AddressInfo).port}`,
    COXSWAIN_PEER_SECRET: secret,
  });
  tills.push(till);
  await till.start();
  out.say(`${name} shows: ${await till.until('status', /up to date/)}`);
  return till;
}

async function showTakings(): Promise<void> {
  const takings = [];
  for (const shop of ['south', 'north']) {
    let cents = 0;
    for await (const { content } of office.keys<Order>(`${shop}.orders`).list()) {
      cents += content?.cents ?? 0;
    }
    takings.push(`${cents} cents from ${shop}`);
  }
  out.say(`the office counts ${takings.join(' and ')}`);
}

try {
  out.title('A hub and its devices', 'A head office, and a till in each of two shops.');
  out.section('New tills', "Each may read the catalogue, and write its own shop's orders.");
  await catalogue.set('tea', 350);
  const south = await addTill('south');
  const north = await addTill('north');

  out.section('Offline', 'south-1 sells three teas without a network, and is then killed.');
  isOnline = false;
  server.closeAllConnections();
  for (let sold = 0; sold < 3; sold++) await south.ask('sell', 'tea');
  await south.kill();
  await south.start();
  out.say(`after its restart, south-1 shows: ${await south.ask('status')}`);
  await showTakings();
  isOnline = true;
  for (const till of tills) await till.ask('syncNow');
  out.say(`with the network back, south-1 shows: ${await south.until('status', /up to date/)}`);
  await showTakings();

  out.section('A refused price', 'Somebody at south-1 sets the price of tea to 0.');
  out.say(`south-1 may set prices: ${await south.ask('maySetPrices')}`);
  out.say(`the write ends with ${await south.ask('giveAway', 'tea')}`);
  const [atTill, atOffice] = [await south.ask('price', 'tea'), await catalogue.get('tea')];
  out.say(`tea costs ${atTill} at south-1, and ${atOffice?.content} at the office`);

  out.section('Revoked', 'south-1 is stolen. The office revokes it, and raises the price.');
  await south.until('status', /up to date/);
  await devices.remove('south-1');
  await catalogue.set('tea', 400);
  await office.sync?.waitFor('north-1');
  for (const till of tills) await till.ask('sell', 'tea');
  out.say(`south-1 shows: ${await south.until('status', /refused/)}`);
  out.say(`north-1 shows: ${await north.until('status', /up to date/)}`);
  out.say(`tea still costs ${await south.ask('price', 'tea')} at south-1`);
  await showTakings();
} finally {
  await Promise.all(tills.map((till) => till.kill()));
  await office.close(() => server.close());
  rmSync(root, { recursive: true, force: true });
}
