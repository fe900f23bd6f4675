// What a change set records for the history, and calls that come over sockets.
import { defineMachine } from 'coxswain';
import { dump } from 'coxswain/maintenance';
import { expect, test } from 'vitest';
import { msgpack } from '../../src/formats/index.ts';
import { fingerprint } from '../../src/lib/fingerprint.ts';
import { checksumOfCall, signCall } from '../../src/machines/hosting/core/change-entries.ts';
import { freeAddress, open, tempFolder } from '../support/open-cluster/members.ts';
import { mounted, sharedFolder } from '../support/open-cluster/shared.ts';

const till = defineMachine({
  transactional: true,
  state: () => ({ notes: [] }),
  commands: { note: ({ notes }, text) => notes.push(text.length) },
});

test('a change set has the name, the input and the caller, whom no client chooses', async () => {
  const data = tempFolder();
  const tokens = ['api', 'curl'].map((name) => ({ name, token: name.repeat(8), may: 'write' }));
  const machines = { till };
  const member = await open({ data, members: `a=${await freeAddress()}`, machines, tokens });
  const urls = await mounted(member.handler);
  const worker = await open({ urls, token: tokens[0].token, machines });
  await member.machines.till.note('own');
  await worker.machines.till.note('x'.repeat(5000));
  const forged = { type: 'machine', machine: 'till', call: till.call('note', 'forged'), by: 'eve' };
  await worker.proposer.propose(forged);
  const headers = {
    authorization: `Bearer ${tokens[1].token}`,
    'content-type': 'application/json',
  };
  await fetch(`${urls}/v1/machines/till/note`, { method: 'POST', headers, body: '"json"' });
  await worker.close();
  await member.close();
  const recorded = [];
  for await (const { body } of dump(data)) {
    const command = body?.command;
    if (command?.type === 'changes')
      recorded.push([command.set[4], ...command.set[5][0].slice(0, 3)]);
  }
  expect(recorded).toEqual([
    ['a', 0, 'note', ['own']],
    ['api', 0, 'note', 5005],
    ['api', 0, 'note', ['forged']],
    ['curl', 0, 'note', ['json']],
  ]);
});

test("a retry is recognised whether or not a member has added the caller's name", () => {
  const call = { type: 'machine', machine: 'till', call: till.call('note', 'x') };
  const plain = Uint8Array.from(msgpack().encode(call));
  const signed = msgpack().encode(signCall(call, 'api'));
  expect(checksumOfCall(signed, 0, signed.length)).toBe(fingerprint(plain, 0, plain.length));
});

test('in a shared folder, calls go on when the member moves to another process', async () => {
  const { join } = await sharedFolder({ machines: { till } });
  const [holder, other] = [await join(), await join()];
  expect(await other.machines.till.note('one')).toBe(1);
  await holder.close();
  expect(await other.machines.till.note('two')).toBe(2);
});
