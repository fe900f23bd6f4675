import { expect, test } from 'vitest';
import { includeMachines } from '../../../../src/inspector/page/cluster/machine-verdict.ts';

const HEALTHY = { level: 'good', title: 'Healthy', text: 'a leads in term 1.' } as const;
const SEATS = { name: 'seats', level: 'good' } as const;

test.each(['warn', 'bad'] as const)('a machine at the level %s makes the page amber', (level) => {
  const wallet = { name: 'wallet', level };
  expect(includeMachines(HEALTHY, [SEATS, wallet, wallet])).toMatchObject({
    level: 'warn',
    title: 'The machine wallet needs attention',
  });
});

test('a cluster with healthy machines is healthy', () => {
  expect(includeMachines(HEALTHY, [SEATS])).toBe(HEALTHY);
});

test('a faulty machine does not hide the loss of the leader', () => {
  const blocked = { level: 'bad', title: 'No leader', text: '' } as const;
  expect(includeMachines(blocked, [{ name: 'wallet', level: 'warn' }])).toBe(blocked);
});
