// A balancer together with policies and with the caller's signal.
import { getEventListeners } from 'node:events';
import { setImmediate } from 'node:timers/promises';
import { setFlagsFromString } from 'node:v8';
import { runInNewContext } from 'node:vm';
import { fallback, LoadBalancer } from 'coxswain/services';
import { expect, test } from 'vitest';
import { listen } from '../../../support/http/served.ts';

const NODE = { service: 's', id: 'a', incarnation: 1, state: 'up', weight: 100, metadata: {} };

function balancerOf(address = 'nowhere') {
  const nodes = [{ ...NODE, address }];
  return new LoadBalancer({ nodes: () => nodes });
}

async function collectGarbage() {
  setFlagsFromString('--expose-gc');
  await setImmediate();
  runInNewContext('gc')();
}

test("only an idempotent fallback handles a balancer's timeout", async () => {
  const hang = ({ signal }) =>
    balancerOf().run(() => new Promise(() => {}), { signal, timeoutMs: 1 });
  const policy = fallback(() => 'cached', { idempotent: true });
  expect(await policy.execute(hang)).toBe('cached');
  await expect(fallback(() => 'cached').execute(hang)).rejects.toMatchObject({
    outcome: 'unknown',
  });
  await expect(policy.execute(hang, AbortSignal.abort())).rejects.toMatchObject({
    code: 'ERR_ABORTED',
  });
  expect(() => fallback(() => 1, { idempotnet: true })).toThrow('idempotnet');
});

test("the caller's signal ends a body that is read after the call", async () => {
  const { url } = await listen((_, response) => response.write('{'));
  const caller = new AbortController();
  const get = ({ address }, signal) => fetch(address, { signal });
  const response = await balancerOf(url).run(get, { signal: caller.signal });
  const body = response.json();
  await collectGarbage();
  caller.abort();
  await expect(body).rejects.toMatchObject({ name: 'AbortError' });
});

test('a long-lived signal keeps no listener, and nothing of a finished call', async () => {
  const { signal } = new AbortController();
  const given = await balancerOf().run((_, own) => new WeakRef(own), { signal });
  expect(getEventListeners(signal, 'abort')).toEqual([]);
  await collectGarbage();
  expect(given.deref()).toBeUndefined();
  expect(signal.aborted).toBe(false);
});
