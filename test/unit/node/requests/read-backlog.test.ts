import { expect, test } from 'vitest';
import { ReadBacklog } from '../../../../src/node/requests/read-backlog.ts';

function backlogOf() {
  const [soon, ran] = [[], []];
  const clock = { ms: 0, now: () => clock.ms, soon: (callback) => void soon.push(callback) };
  const backlog = new ReadBacklog(clock, ({ name }) => name);
  const add = (name, costMs, count = 1) =>
    Array.from({ length: count }, () => {
      const read = { name, settled: false, isInBacklog: false, waitedMs: 0 };
      backlog.add(read, () => {
        clock.ms += costMs;
        ran.push(name);
      });
      return read;
    });
  const turn = () => {
    for (const callback of soon.splice(0)) callback();
    backlog.beginTurn();
    backlog.drain();
    return ran.splice(0).join('');
  };
  return { add, backlog, turn };
}

test('quick queries run until the budget of the turn is spent', () => {
  const { add, backlog, turn } = backlogOf();
  add('a', 1, 60);
  expect([turn(), turn(), turn()].map(({ length }) => length)).toEqual([26, 26, 8]);
  expect(backlog.isBusy).toBe(false);
});

test('a slow query is the last of its turn, and other names do not wait behind its burst', () => {
  const { add, turn } = backlogOf();
  add('s', 3, 200);
  add('k', 0.1, 5);
  expect([turn(), turn(), turn()]).toEqual(['s', 'kkkkks', 's']);
});

test('a query whose caller has given up is dropped', () => {
  const { add, backlog, turn } = backlogOf();
  const reads = add('s', 50, 100);
  for (const read of reads.slice(0, -1)) read.settled = true;
  expect([turn(), backlog.size]).toEqual(['s', 0]);
});

test('a query that is asked again goes ahead of those that have waited less', () => {
  const [clock, ran] = [{ ms: 0, now: () => clock.ms, soon: () => undefined }, []];
  const backlog = new ReadBacklog(clock, () => '');
  for (const [id, waitedMs] of Object.entries({ a: 0, b: 0, c: 0, d: 150, e: 350, f: 0, g: 1 })) {
    clock.ms += 100;
    backlog.add({ settled: false, waitedMs }, () => ran.push(id));
  }
  backlog.drain();
  expect(ran.join('')).toBe('aebdcfg');
});
