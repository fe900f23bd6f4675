// What the host's own functions throw: it keeps nothing from the others, and is not kept silent.
import type { Logger } from 'coxswain';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { World } from '../support/cluster/nodes.ts';

let world = new World('a');

afterEach(async () => {
  await world.close();
  vi.restoreAllMocks();
});

const mistake = new Error('a mistake');
const fail = () => {
  throw mistake;
};

function loggerThat(log: (level: string, fields: object, message: string) => void): Logger {
  const at = (level: string) => (fields: object, message: string) => log(level, fields, message);
  return { debug: at('debug'), info: at('info'), warn: at('warn'), error: at('error') };
}

describe('a listener that throws', () => {
  test('does not keep the event from other listeners, and is logged each time', async () => {
    world = new World('a');
    const logged: unknown[] = [];
    const logger = loggerThat((level, fields, message) => {
      if (level === 'error') logged.push([message, fields]);
    });
    const node = await world.open('a', { logger });
    const seen: (readonly [who: unknown, role: string])[] = [];
    const context = { name: 'mine' };
    node.on('role', fail);
    node.once('role', fail);
    node.once('role', ({ role }) => seen.push(['once', role]));
    node.on(
      'role',
      function (this: unknown, { role }) {
        seen.push([this, role]);
      },
      context,
    );
    await world.elect('a');
    expect(seen.filter(([who]) => who === 'once')).toHaveLength(1);
    expect(seen.at(-1)).toEqual([context, 'leader']);
    const changes = seen.length - 1;
    expect(logged).toHaveLength(changes + 1);
    expect(logged[0]).toEqual(['a listener threw', { err: mistake, event: 'role' }]);
  });

  test('causes one process warning if there is no logger', async () => {
    world = new World('a');
    const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
    const node = await world.open('a', { trace: fail });
    node.on('committed', fail);
    await world.elect('a');
    for (const text of ['x', 'y']) await world.value(node.propose(text));
    const warnings = warn.mock.calls.map(([text]) => String(text).split(';', 1)[0]);
    expect(warnings).toEqual(['trace threw', 'a listener threw: committed']);
  });
});

test('a logger that throws does not keep a member from working or from stopping', async () => {
  world = new World('a');
  const warn = vi.spyOn(process, 'emitWarning').mockReturnValue();
  const node = await world.open('a', { logger: loggerThat(fail) });
  await world.elect('a');
  expect((await world.value(node.propose('x'))).result).toBe(1);
  node.on('role', fail);
  await world.value(node.close());
  expect(node.status().running).toBe(false);
  expect(String(warn.mock.calls[0]?.[0])).toMatch(/^logger\.info threw; .*a mistake/);
});

describe('a call that waits when its member is closed', () => {
  const unsent = { code: 'ERR_CLOSED', outcome: 'not-applied', retryable: true };
  const elsewhere = expect.stringContaining('another member can take it');

  test('is not-applied as long as it was not sent, so another member can take it', async () => {
    world = new World('abc');
    const node = await world.open('a');
    const calls = [node.propose('x'), node.read(undefined), node.openSession()];
    const ends = Promise.allSettled(calls);
    await world.value(node.close());
    const reason = { ...unsent, message: elsewhere };
    expect(await ends).toMatchObject(calls.map(() => ({ reason })));
    // This one would never have an answer from here.
    await expect(node.propose('x')).rejects.toMatchObject({ ...unsent, retryable: false });
  });

  test('has an unknown outcome once it was sent', async () => {
    world = new World('abc');
    for (const id of 'abc') await world.open(id);
    const leader = await world.elect('a');
    const session = await world.value(leader.openSession());
    world.network.isolate('a');
    const calls = [leader.propose('x'), session.propose('y')];
    const ends = Promise.allSettled(calls);
    await world.clock.advance(5);
    await world.value(leader.close());
    const reason = { code: 'ERR_CLOSED', outcome: 'unknown', retryable: false };
    expect(await ends).toMatchObject(calls.map(() => ({ reason })));
  });
});
