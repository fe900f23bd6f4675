import { msgpackCodec } from 'coxswain';
import { expect, test } from 'vitest';
import { headBytesOfCall } from '../../src/machines/hosting/core/commands.ts';

function headOf(machine: string, name: string, since: number, input: unknown): string {
  const call = msgpackCodec().command.encode({
    type: 'machine',
    machine,
    call: [name, since, input],
  });
  const bytes = Buffer.concat([Buffer.alloc(5), call]);
  return bytes.toString('hex', 5, 5 + headBytesOfCall(bytes, 5));
}

test('calls have the same head exactly if their machine, command and version are the same', () => {
  const head = headOf('bank', 'pay', 1, 'ann');
  expect(headOf('bank', 'pay', 1, { to: 'bob' })).toBe(head);
  const others = [
    headOf('bant', 'pay', 1, 0),
    headOf('bank', 'pat', 1, 0),
    headOf('bank', 'pay', 2, 0),
  ];
  expect(new Set(['', head, ...others]).size).toBe(5);
});

test.each([
  ['m'.repeat(32), 'pay', 1],
  ['bank', 'p'.repeat(32), 1],
  ['bank', 'pay', 128],
])('the call %s.%s of version %i has no short head', (machine, name, since) => {
  expect(headOf(machine, name, since, 0)).toBe('');
});
