// `cluster.scan` over HTTP, and over the socket of a shared folder.
import { defineMachine, LargeMap } from 'coxswain';
import { expect, test } from 'vitest';
import type { Untyped } from '../support/defined/bank.ts';
import { open } from '../support/open-cluster/members.ts';
import { mounted, sharedFolder } from '../support/open-cluster/shared.ts';

/** The row of a transactional machine has to fit in a log entry. */
const LONG_TEXT = 'x'.repeat(900_000);
const VALUES = [{ cents: 5n, at: new Date(5) }, LONG_TEXT, undefined, Buffer.of(1)];
const Notes = defineMachine({
  state: () => ({ notes: new LargeMap<unknown>(), empty: new LargeMap() }),
  commands: {
    fill: ({ notes }) => VALUES.forEach((value, at) => void notes.set(`\uD800${at}`, value)),
  },
});
const machines = { box: Notes };

async function valuesOf(scan: AsyncIterable<[string, unknown]>) {
  const values: unknown[] = [];
  for await (const [, value] of scan) values.push(value);
  return values;
}

test('a worker scans with the token of an admin, and with no other', async () => {
  const tokens = (['admin', 'write'] as const).map((may) => ({
    name: may,
    token: may.repeat(4),
    may,
  }));
  const member = await open({ data: ':memory:', machines, tokens });
  await member.machines.box.fill();
  const urls = await mounted(member.handler);
  const [admin, writer] = await Promise.all(
    tokens.map(({ token }) => open({ urls, token, machines })),
  );
  expect(await valuesOf(admin.scan('box', 'notes'))).toEqual(VALUES);
  expect(await valuesOf(admin.scan('box', 'empty'))).toEqual([]);
  await expect(valuesOf(writer.scan('box', 'notes'))).rejects.toMatchObject({
    code: 'ERR_ACCESS_DENIED',
    message: "the token 'write' may write, but this needs admin",
  });
});

test('a process that shares a folder scans, and a takeover ends its scan', async () => {
  const { join } = await sharedFolder({ machines });
  const [holder, other]: Untyped[] = [await join(), await join()];
  await other.machines.box.fill();
  const scan = other.scan('box', 'notes');
  expect((await scan.next()).value).toEqual(['\uD8000', VALUES[0]]);
  await holder.close();
  await expect(valuesOf(scan)).rejects.toMatchObject({ code: 'ERR_SCAN_ENDED' });
  expect(await valuesOf(other.scan('box', 'notes'))).toEqual(VALUES);
});
