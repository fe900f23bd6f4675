// What callers and the log output learn about an error that a machine throws.
import { defineMachine, LargeMap } from 'coxswain';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { served, totalWith } from '../support/open-cluster/hand-written.ts';
import { onManualClock, open } from '../support/open-cluster/members.ts';

const DATA = {
  plain: { left: 2 },
  zero: 0,
  rich: new Map([[1n, new Date(5)]]),
  medium: 'x'.repeat(6000),
  large: 'x'.repeat(20_000),
  unencodable: { url: new URL('a:b') },
};

function fail(_state, kind) {
  throw Object.assign(new Error('sold out'), { code: 'SOLD_OUT', data: DATA[kind] });
}

const parts = { state: () => ({ n: 0 }), commands: { buy: fail }, queries: { ask: fail } };
const shop = defineMachine({ ...parts, strict: true });
const thrownBy = (call) => call.catch(({ code, data }) => ({ code, data }));

test('a machine sends the data of an error, to members, workers and HTTP', async () => {
  const token = 'a-token-for-this-test';
  const byHand = totalWith({ input: z.number(), query: () => fail(0, 'plain') });
  const { member, url } = await served({ shop, byHand }, { token });
  const worker = await open({ urls: [url], token, machines: { shop } });
  const post = async (path, kind) => {
    const headers = { authorization: `Bearer ${token}`, 'content-type': 'application/json' };
    const request = { method: 'POST', headers, body: `"${kind}"` };
    const { error } = await (await fetch(`${url}/v1/machines/${path}`, request)).json();
    expect(error.code).toBe('SOLD_OUT');
    return error;
  };
  for (const name of ['buy', 'ask']) {
    for (const { machines } of [member, worker]) {
      for (const kind of ['plain', 'zero', 'rich']) {
        expect((await thrownBy(machines.shop[name](kind))).data).toEqual(DATA[kind]);
      }
    }
    expect((await post(`shop/${name}`, 'plain')).data).toEqual(DATA.plain);
    expect((await post(`shop/${name}`, 'rich')).warning).toContain('not JSON');
    expect(await post(`shop/${name}?typed`, 'rich')).toHaveProperty('data');
  }
  expect(await post('byHand/read', '')).not.toHaveProperty('data');
});

test.each(['large', 'unencodable'])('%s data is dropped with a warning', async (kind) => {
  const { cluster, lines, settled } = await onManualClock(0, { machines: { shop } });
  for (const name of ['buy', 'ask']) {
    expect(await settled(thrownBy(cluster.machines.shop[name](kind)))).toEqual({
      code: 'SOLD_OUT',
    });
    expect(lines.join()).toContain(`'${name}' is sent without its data`);
  }
});

test('no error loses its data because other calls have filled the entry', async () => {
  const node = { limits: { maxCommandBytes: 8192 } };
  const commands = { buy: fail, fill: () => 'x'.repeat(3000) };
  const machines = { shop: defineMachine({ ...parts, commands, strict: true }) };
  const { cluster, settled } = await onManualClock(0, { machines, node });
  const { buy, fill } = cluster.machines.shop;
  await settled(fill());
  const ends = await settled(Promise.all([fill(), fill(), thrownBy(buy('medium'))]));
  expect(ends[2].data).toBe(DATA.medium);
});

test('each place of a bug is logged once', async () => {
  const bugs = [() => [][0].a, () => [][0].b, () => new Array(-1), () => JSON.parse('{')];
  const box = defineMachine({ ...parts, strict: true, commands: { go: (_, n) => bugs[n]() } });
  const { cluster, lines, settled } = await onManualClock(0, { machines: { box } });
  for (let n = 0; n < 8; n++) await settled(thrownBy(cluster.machines.box.go(n % 4)));
  expect(lines.filter((line) => line.includes('looks like a bug'))).toHaveLength(4);
});

test('a misuse of a table is logged as a bug, and a duplicate is not', async () => {
  const box = defineMachine({
    strict: true,
    state: () => ({ rows: new LargeMap([], { indexes: { n: { fields: ['n'], unique: true } } }) }),
    commands: { put: ({ rows }, key) => void rows.set(key, { n: 1 }) },
    queries: { find: ({ rows }) => [...rows.range({ index: 'typo' })] },
  });
  const { cluster, lines, settled } = await onManualClock(0, { machines: { box } });
  const bugs = () => lines.filter((line) => line.includes('looks like a bug'));
  await settled(cluster.machines.box.put('a'));
  await settled(thrownBy(cluster.machines.box.put('b')));
  expect(bugs()).toHaveLength(0);
  await settled(thrownBy(cluster.machines.box.put(5)));
  await expect(settled(cluster.machines.box.find())).rejects.toThrow(/is unknown/);
  expect(bugs()).toHaveLength(2);
});

test('a refusal says which rule in a list has failed', async () => {
  const isSmall = (n) => n < 1;
  const constraints = { n: [() => true, isSmall] };
  const box = defineMachine({
    ...parts,
    strict: true,
    constraints,
    commands: { go: (s) => s.n++ },
  });
  const { cluster, settled } = await onManualClock(0, { machines: { box } });
  await expect(settled(cluster.machines.box.go())).rejects.toMatchObject({
    constraint: 'n',
    message: expect.stringContaining('state.n: the rule has returned false (rule 2 of 2: isSmall)'),
  });
});
