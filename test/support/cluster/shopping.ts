// A test cluster with the shop, whose consumers record each attempt.
import type { Untyped } from '../defined/bank.ts';
import { shopWith } from './shop.ts';
import { testCluster } from './test-cluster.ts';

export async function shopping(policy?: object, options: object = {}) {
  const cluster: Untyped = await testCluster({ machines: { shop: shopWith(policy) }, ...options });
  const { clock, lines, members, run } = cluster;
  const shop = (at = 1) => members[at].machines.shop;
  const runs: Untyped[] = [];
  return {
    ...cluster,
    shop,
    runs,
    send: (...message) => run(shop().send(message)),
    ends: () => run(shop().ends()),
    said: (pattern) => lines.filter((line) => pattern.test(line)),
    dead: () => run(listOf(members[1].deadMessages('shop').list())),
    wait: (ms) => new Promise((resolve) => clock.after(ms, resolve)),
    consume: (process, name, handler: Untyped = () => 'ok', given?: object) =>
      process.consume(
        'shop',
        name,
        (input, context) => {
          runs.push({ input, atMs: clock.now(), ...context });
          return handler(input, context);
        },
        given,
      ),
  };
}

export async function listOf(items: AsyncIterable<unknown>) {
  const all: Untyped[] = [];
  for await (const item of items) all.push(item);
  return all;
}

export const never = () => new Promise(() => undefined);
export const fail = () => Promise.reject(Object.assign(new Error('no route'), { code: 'EHOST' }));
