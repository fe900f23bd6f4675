// The first mistakes of a machine's author: each message says what is wrong, and where.
import { defineMachine } from 'coxswain';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { stderrLogger } from '../../../../src/host/stderr-logger.ts';
import type { Untyped } from '../../../support/defined/bank.ts';
import { onManualClock } from '../../../support/open-cluster/members.ts';

const shopOf = (more): Untyped =>
  defineMachine({
    state: () => ({ items: new Map() }),
    commands: { add: ({ items }, name: string) => items.set(name, 1).size },
    queries: { all: (state) => state },
    ...more,
  });

async function start(more) {
  const started: Untyped = await onManualClock(0, { machines: { shop: shopOf(more) } });
  return { ...started, shop: started.cluster.machines.shop };
}

test('a bug in a command or a query is logged once with its name, a refusal never', async () => {
  const { lines, settled, shop } = await start({
    commands: {
      pay: (state) => state.no.such,
      refuse() {
        throw new Error('sold out');
      },
    },
    queries: { total: (state) => state.no.such },
  });
  for (const name of ['pay', 'refuse', 'total', 'pay', 'total']) {
    await expect(settled(shop[name]())).rejects.toThrow(/^Cannot read|^sold out$/);
  }
  expect(lines).toEqual([
    expect.stringMatching(/^the command 'pay' of the machine 'shop' threw.* TypeError: Cannot/),
    expect.stringMatching(/^the query 'total' of the machine 'shop' threw/),
  ]);
});

describe('the default logger', () => {
  function lineFor(err: Error) {
    const write = vi.spyOn(process.stderr, 'write').mockReturnValue(true);
    onTestFinished(() => write.mockRestore());
    stderrLogger.error({ err }, 'failed');
    return write.mock.calls[0][0];
  }

  test("shows the first line of the application's code in the stack of a bug", () => {
    const err = new TypeError('bad\n    at input (fake.js:1:1)');
    err.stack = [
      `TypeError: ${err.message}`,
      'Array.map (<anonymous>)',
      'new URL (node:internal/url:806:29)',
      'parse (/app/node_modules/parser/index.js:3:4)',
      'pay (file:///app/shop.js:12:7)',
      'file:///app/main.js:1:1',
    ].join('\n    at ');
    expect(lineFor(err)).toMatch(/\) at pay \(file:\/\/\/app\/shop\.js:12:7\)\)\n$/);
  });

  test('shows no line of code for other errors, or without a stack', () => {
    expect(lineFor(new Error('full'))).toBe('coxswain: failed (err: Error full)\n');
    vi.mocked(process.stderr.write).mockClear();
    const bare = Object.assign(new TypeError('bad'), { stack: undefined });
    expect(lineFor(bare)).toBe('coxswain: failed (err: TypeError bad)\n');
  });
});

describe('a migrate', () => {
  function migrated(migrate, state = () => ({ items: new Map() })) {
    const Shop = shopOf({ previous: shopOf({}), migrate, state });
    const machine = Shop.create();
    machine.tryMigration({ index: 1, term: 1, timeMs: 0, machineVersion: 2, random: () => 0 });
    return machine.state;
  }

  test('that returns the field that it has added does not replace the state by it', () => {
    expect(() => migrated((state) => (state.tags = []))).toThrow(/returned state\.tags.*braces/);
  });

  test.each([
    ['an old field', (state) => state.items, new Map()],
    ['a new object', () => ({ tags: [] }), { tags: [] }],
    ['the state', (state) => Object.assign(state, { n: 1 }), { items: new Map(), n: 1 }],
  ])('may return %s as the next state', (_, migrate, next) => {
    expect(migrated(migrate, () => structuredClone(next))).toEqual(next);
  });
});

test('a call with two inputs is told to put them into an object', async () => {
  const { settled, shop } = await start({});
  await settled(shop.add('lamp'));
  for (const name of ['add', 'all']) {
    await expect(settled(shop[name]('lamp', 2))).rejects.toMatchObject({
      code: 'ERR_INVALID_OPTION',
      message: expect.stringMatching(`^shop.${name}: the second argument is 2.*one input`),
    });
  }
});

test('an iterator is called by that name, in a result and in the state', async () => {
  const { settled, shop } = await start({
    commands: { keep: (state) => Reflect.set(state, 'names', state.items.keys()) },
    queries: { names: ({ items }) => items.keys() },
  });
  await expect(settled(shop.names())).rejects.toThrow('result is an iterator');
  const refusal = await settled(shop.keep().catch(({ message }) => message));
  expect(refusal).toContain('state.names is an iterator');
});

test('a command that calls setTimeout gets a warning that names context.after', () => {
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  onTestFinished(() => warn.mockRestore());
  shopOf({ commands: { configure: (state) => state.limits.setTimeout(5) } });
  expect(warn).not.toHaveBeenCalled();
  shopOf({ commands: { hold: (state) => void setTimeout(() => state.items.clear(), 5) } });
  expect(warn.mock.calls[0][0]).toMatch(/the command 'hold' calls setTimeout\(\).*context\.after/);
});
