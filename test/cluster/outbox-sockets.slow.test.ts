// The outbox over sockets: tokens, a shared folder, and the command `outbox`.
import { defineMachine } from 'coxswain';
import { expect, test, vi } from 'vitest';
import { start } from '../support/cli.ts';
import { shopWith } from '../support/cluster/shop.ts';
import type { Untyped } from '../support/defined/bank.ts';
import { open, recordingLogger } from '../support/open-cluster/members.ts';
import { mounted, sharedFolder } from '../support/open-cluster/shared.ts';

const machines = { shop: shopWith({ attempts: 1 }) };
const eventually = (check: () => unknown) => vi.waitFor(check, { timeout: 20_000, interval: 10 });

test('a worker consumes with a token that may write, and is refused with a reader’s', async () => {
  const tokens = (['write', 'read'] as const).map((may) => {
    return { name: may, token: may.repeat(4), may, namespaces: ['shop'] };
  });
  const member: Untyped = await open({ data: ':memory:', machines, tokens });
  const urls = await mounted(member.handler);
  const { lines, logger } = recordingLogger();
  const [writer, reader]: Untyped[] = await Promise.all(
    tokens.map(({ token }) => open({ urls, token, machines, logger })),
  );
  await member.machines.shop.send(['charge', 1]);
  reader.consume('shop', 'charge', () => 'by the reader');
  await eventually(() => expect(lines.join()).toMatch(/was refused, and tries again/));
  const listed = reader.deadMessages('shop').list().next();
  await expect(listed).rejects.toMatchObject({ code: 'ERR_ACCESS_DENIED' });
  writer.consume('shop', 'charge', () => 'by the writer');
  const ends = [['done', 1, 'by the writer']];
  await eventually(async () => expect(await member.machines.shop.ends()).toEqual(ends));
});

test('in a shared folder, a handler runs once although the member moves', async () => {
  const { join } = await sharedFolder({ machines });
  const [holder, other]: Untyped[] = [await join(), await join()];
  const finishers: ((result: string) => void)[] = [];
  other.consume('shop', 'charge', () => new Promise((resolve) => finishers.push(resolve)));
  await holder.machines.shop.send(['charge', 1]);
  await eventually(() => expect(finishers).toHaveLength(1));
  await holder.close();
  finishers[0]('paid');
  const ends = [['done', 1, 'paid']];
  await eventually(async () => expect(await other.machines.shop.ends()).toEqual(ends));
  expect(finishers).toHaveLength(1);
});

test('the command outbox lists, retries and drops dead messages', async () => {
  const member: Untyped = await open({ data: ':memory:', machines });
  const url = String(await mounted(member.handler));
  const outbox = (...more) => start(['outbox', ...more, '--url', url]).ended;
  const worked: unknown[] = [];
  member.consume('shop', 'mail', (input, { attempt }) => {
    if (attempt === 1) throw new Error('no \u001b[31mroute');
    worked.push(input);
  });
  const ids = await Promise.all([1n, 2n, 3n].map((n) => member.machines.shop.send(['mail', n])));
  const listed = async () => JSON.parse((await outbox('shop', '--json')).out).messages;
  await eventually(async () => expect(await listed()).toHaveLength(3));
  const { out } = await outbox('shop', '--limit', '2');
  expect(out).toMatch(new RegExp(`${ids[1]} +mail .*route +2n\nand more`));
  expect(out).not.toContain('\u001b');
  expect(await outbox('shop', '--drop', ids[0])).toMatchObject({ code: 0 });
  expect((await outbox('shop', '--retry', ids[0])).complaint).toContain('is not in the outbox');
  expect((await outbox('shoe')).complaint).toContain("'shoe'");
  expect(await outbox('shop', '--retry', 'all')).toMatchObject({ code: 0, out: 'retried: 2\n' });
  await eventually(() => expect(worked).toEqual([2n, 3n]));
});

test('the command outbox retries and cancels pending messages, and reruns a done', async () => {
  const shop = shopWith({ retryDelayMs: 300_000 });
  const member: Untyped = await open({ data: ':memory:', machines: { shop } });
  const url = String(await mounted(member.handler));
  const outbox = (...more) => start(['outbox', 'shop', ...more, '--url', url]).ended;
  const attempts: number[] = [];
  member.consume('shop', 'charge', (input, { attempt }) => {
    if (input === 'behind') return 'throw';
    attempts.push(attempt);
    throw new Error('no route');
  });
  const id = await member.machines.shop.send(['charge', 'malformed', 'k']);
  const behind = await member.machines.shop.send(['charge', 'behind', 'k']);
  await eventually(async () => expect((await outbox('--retry', id)).code).toBe(0));
  await eventually(() => expect(attempts).toEqual([1, 2]));
  expect((await outbox('--retry', behind)).complaint).toContain('is already due');
  expect((await outbox('--drop', id)).complaint).toContain('Use --cancel');
  expect(await outbox('--cancel', id)).toMatchObject({ code: 0, out: `cancelled ${id}\n` });
  await eventually(async () =>
    expect((await outbox()).out).toMatch(/RESULT.*done threw.*'throw'/s),
  );
  expect((await outbox('--retry', behind)).complaint).toContain('has thrown again');
  expect((await outbox('--retry', 'all')).complaint).toMatch(/retried: 1, still dead: 1.*again\n$/);
});

test('a consumer goes on after a member has refused its token for a while', async () => {
  const token = 'the-right-token-for-this-test';
  const member: Untyped = await open({ data: ':memory:', machines, token });
  const stranger: Untyped = await open({ data: ':memory:', machines, token: `not-${token}` });
  let serving = member;
  const urls = await mounted((...given) => serving.handler(...given));
  const { lines, logger } = recordingLogger();
  const worker: Untyped = await open({ urls, token, machines, logger });
  await worker.machines.shop.send(['charge', 1]);
  serving = stranger;
  worker.consume('shop', 'charge', () => 'paid');
  await eventually(() => expect(lines.join()).toMatch(/was refused, and tries again/));
  serving = member;
  await eventually(async () => expect(await member.machines.shop.ends()).toHaveLength(1));
});

test('the command outbox counts the dead timers, also beyond its limit', async () => {
  const shop = defineMachine({
    transactional: true,
    state: () => ({}),
    commands: { send: (_, __, { after, enqueue }) => void [enqueue('mail'), after(1, 'mail')] },
    timers: { mail: () => JSON.parse('') },
    outbox: { mail: { attempts: 1 } },
  });
  const member: Untyped = await open({ data: ':memory:', machines: { shop } });
  const args = ['outbox', 'shop', '--limit', '1', '--url', String(await mounted(member.handler))];
  member.consume('shop', 'mail', () => Promise.reject(new Error('no route')));
  await member.machines.shop.send();
  await eventually(async () => expect((await start(args).ended).out).toContain('timers: 1 of 2'));
  expect(JSON.parse((await start([...args, '--json']).ended).out)).toMatchObject({ timers: 1 });
});
