import { ServiceRegistry } from 'coxswain/services';
import { expect, onTestFinished, test } from 'vitest';
import { start } from '../../support/cli.ts';
import { served, until } from '../../support/http/served.ts';

async function registered(options) {
  const { cluster, leader, url } = await served(options);
  const registry = new ServiceRegistry({ proposer: leader, machine: cluster.machine(leader.id) });
  onTestFinished(() => registry.close());
  const node = await registry.register({ service: 'stock', id: 'eu/1', address: 'http://one' });
  await registry.register({ service: 'stock2', id: '2', address: 'http://two', state: 'starting' });
  return { node, run: (line) => start(['services', ...line.split(' '), '--url', url]).ended };
}

test('an operator lists nodes, drains one and brings it back', async () => {
  const { node, run } = await registered();
  expect(JSON.parse((await run('--json')).out)).toHaveLength(2);
  expect(await run('drain stock/eu/1')).toMatchObject({ code: 0, out: 'stock/eu/1 is draining\n' });
  expect((await run('stock')).out).toMatch(/^NODE.*\nstock\/eu\/1 +draining +100 +http:..one.*\n$/);
  await until(() => expect(node.node.state).toBe('draining'));
  await run('resume stock/eu/1');
  await until(() => expect(node.node.state).toBe('up'));
  expect(await run('drain stock/3')).toMatchObject({ code: 1 });
  expect(await run('resume stock2/2')).toMatchObject({ code: 1 });
  expect(await run('drain stock')).toMatchObject({ code: 2 });
});

test('resume does not claim that a node is up which has drained itself', async () => {
  const { node, run } = await registered();
  await node.drain();
  expect(await run('resume stock/eu/1')).toMatchObject({ code: 1, out: '' });
  await run('drain stock/eu/1');
  expect((await run('resume stock/eu/1')).out).toMatch(/gets no calls while .* is draining/);
});

test("an operator's drain and weight stay listed without their node, until they end", async () => {
  const { node, run } = await registered();
  expect((await run('weight stock/eu/1 1000')).out).toBe('stock/eu/1 has the weight 1000\n');
  for (const bad of ['0', '1001', '1.5'])
    expect((await run(`weight stock/eu/1 ${bad}`)).code).toBe(2);
  await run('drain stock/eu/1');
  await node.deregister();
  expect((await run('stock')).out).toMatch(/\nstock\/eu\/1 +absent .* drained, weight 1000\n$/);
  expect(await run('resume stock/eu/1')).toMatchObject({ code: 0 });
  expect(await run('weight stock/eu/1 own')).toMatchObject({ code: 0 });
  expect((await run('stock')).out).not.toContain('stock');
});
