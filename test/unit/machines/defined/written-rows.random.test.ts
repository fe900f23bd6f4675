// The old and new rows that an invariant gets explain exactly how a step has changed a table.
import { LargeMap } from 'coxswain';
import * as fc from 'fast-check';
import { expect, test } from 'vitest';
import { RuleCheck } from '../../../../src/machines/definition/constraints/rule-check.ts';
import { PendingState } from '../../../../src/machines/recorder/index.ts';

const pairs = (n) => [0, 1, 2].map((at) => [`k${at}`, { n: n + at }]);
const FRESH = [
  (n) => new Map(pairs(n)),
  (n) => new LargeMap(pairs(n)),
  (n) => new Set([n, n + 1]),
  (n) => pairs(n).map(([, row]) => row),
  (n) => ({ n }),
];

function change(state, [action, n]) {
  const { table } = state;
  const key = `k${n % 4}`;
  if (action === 0) state.table = FRESH[n % FRESH.length](n);
  else if (Array.isArray(table)) {
    if (action < 3) table.splice(n % 4, action, ...(n % 3 ? [] : [{ n }]));
    else if (action === 3) table.reverse();
    else table[Math.min(table.length, n % 5)] = { n };
  } else if ('n' in table) table.n = n;
  else if (action === 1) table.clear();
  else if (action < 4) table.delete('add' in table ? n % 4 : key);
  else if ('add' in table) table.add(n % 4);
  else table.set(key, { n });
}

const rowsOf = ({ table }) => ('n' in table ? [table] : [...table.values()]).map(textOf);
const textOf = (row) => JSON.stringify(row);

test('the rows before a step and its new rows equal those after it and its old rows', async () => {
  const steps = fc.array(fc.array(fc.tuple(fc.nat(6), fc.nat(59)), { maxLength: 5 }));
  await fc.assert(
    fc.property(fc.constantFrom(...FRESH), steps, (fresh, all) => {
      const model = { table: fresh(0) };
      const pending = new PendingState({ table: fresh(0) });
      for (const step of all) {
        const rows = [];
        const invariants = new Map([['any', ({ table }) => rows.push(...table) >= 0]]);
        const check = new RuleCheck({ constraints: new Map(), invariants }, { name: 'step' });
        const run = (state) => step.map((each) => change(state, each));
        const listed = (side) => rows.filter((row) => side in row).map((row) => textOf(row[side]));
        const before = rowsOf(model);
        run(model);
        pending.record(run, () => 9999, check, { keepsNaN: true });
        expect([...before, ...listed('value')].sort()).toEqual(
          [...rowsOf(model), ...listed('old')].sort(),
        );
      }
    }),
  );
});
