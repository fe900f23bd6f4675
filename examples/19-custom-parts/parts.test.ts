// Each part passes its suite from the testkit. The cases work with any test runner.
import { mkdtemp, rm } from 'node:fs/promises';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { setImmediate } from 'node:timers/promises';
import { logStoreSuite, resolverSuite, transportSuite } from 'coxswain/testkit';
import { test } from 'vitest';
import { cartResolver } from './cart-resolver.ts';
import { ChannelTransport } from './channel-transport.ts';
import { OneFileLogStore } from './one-file-log-store.ts';

const transportCases = transportSuite(async () => ({
  a: new ChannelTransport(),
  b: new ChannelTransport(),
  addresses: { a: 'inbox-a', b: 'inbox-b' },
  // Within one thread, a message arrives in the next full turn of the event loop.
  settle: () => setImmediate().then(() => setImmediate()),
  dispose: async () => undefined,
}));

const logStoreCases = logStoreSuite(async () => {
  const folder = await mkdtemp(join(tmpdir(), 'one-file-log-'));
  const create = () => new OneFileLogStore(join(folder, 'log'));
  return {
    store: create(),
    reopen: async () => create(),
    dispose: () => rm(folder, { recursive: true }),
  };
});

const resolverCases = resolverSuite(() => cartResolver, {
  contents: [[], ['tea'], ['tea', 'milk'], ['jam', 'milk'], ['bread']],
  converges: true,
});

for (const { name, run } of transportCases) test(`ChannelTransport: ${name}`, run);
for (const { name, run } of logStoreCases) test(`OneFileLogStore: ${name}`, run);
for (const { name, run } of resolverCases) test(`cartResolver: ${name}`, run);
