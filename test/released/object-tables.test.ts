// The changes to single keys of a plain object, as 0.9 logs them.
// biome-ignore-all lint/suspicious/noAssignInExpressions: users write commands like these.
import { readFileSync } from 'node:fs';
import { expect, test } from 'vitest';
import { applyRows, PendingState } from '../../src/machines/recorder/index.ts';

const file = new URL('object-tables-0.9.json', import.meta.url);
const { rows } = JSON.parse(readFileSync(file, 'utf8'));
const create = () => ({ users: { ann: { cents: 1 }, bob: { cents: 2 } } });

test('they apply', () => {
  const state = create();
  applyRows(state, Buffer.from(rows, 'hex'));
  expect(JSON.stringify(state)).toBe('{"users":{"7":true,"bob":{"cents":3}}}');
});

test('a leader writes them as 0.9 did', () => {
  const command = ({ users }) => [delete users.ann, users.bob.cents++, (users[7] = true)];
  const { bytes } = new PendingState(create()).record(command, () => 999);
  expect(Buffer.from(bytes).toString('hex')).toBe(rows);
});
