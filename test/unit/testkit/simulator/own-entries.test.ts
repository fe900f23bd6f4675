import { expect, test } from 'vitest';
import { TicketOffice } from '../../../../examples/02-test-your-own-machine/ticket-office.ts';
import { simulate } from '../../../../src/testkit/index.ts';

test('a promotion in the step of a proposal is not taken for a second copy of that command', () => {
  const workload = { next: (_, client, turn) => ({ id: `${client}-${turn}` }), retry: true };
  const report = simulate({ seed: 154, machine: () => new TicketOffice(100), workload });
  expect(report.violation).toBeUndefined();
});
