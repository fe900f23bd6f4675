// Opens two members, connects them, and closes them in the middle of a call. The process should
// then end by itself.
import { setImmediate as nextTurn } from 'node:timers/promises';
import { TcpTransport } from 'coxswain/tcp';
import { freePort, identity } from '../../support/tcp/members.ts';

// Whether a call fails before the close is a race, and so is its warning.
const logger = { debug() {}, info() {}, warn() {}, error: console.error };

for (const secret of [undefined, 'a secret that nobody could ever guess']) {
  const options = secret === undefined ? { logger } : { logger, secret };
  const transports = [new TcpTransport(options), new TcpTransport(options)];
  const members = await Promise.all(
    ['a', 'b'].map(async (id) => ({ id, address: `127.0.0.1:${await freePort()}` })),
  );
  for (const [at, { address, id }] of members.entries()) {
    await transports[at]?.open(identity(id, address), () => undefined);
    transports[at]?.setPeers(members.filter((member) => member.id !== id));
  }
  while (!transports[0]?.peers()[0]?.connected) await nextTurn();
  transports[0]?.setPeers([{ id: 'c', address: '192.0.2.1:1' }]);
  await nextTurn();
  await Promise.all(transports.map((transport) => transport.close()));
}
console.log('closed');
