// The warning about a step that throws halfway in a machine that logs commands.
import { defineMachine, LargeMap } from 'coxswain';
import { expect, test } from 'vitest';
import { releasing } from '../../../support/cluster/releasing.ts';

const ACTIONS = {
  set: (rows) => rows.set('new', { code: 2 }),
  update: (rows) => rows.update('old', (row) => row.code++),
  delete: (rows) => rows.delete('old'),
  clear: (rows) => rows.clear(),
  addIndex: (rows) => rows.addIndex('other', 'code'),
  dropIndex: (rows) => rows.dropIndex('code'),
  after: (_, context) => context.after(60_000, 'later', 'get'),
  enqueue: (_, context) => context.enqueue('mail', 'get'),
  get: (rows) => rows.get('old'),
  deleteNothing: (rows) => rows.delete('none'),
  duplicate: (rows) => rows.set('new', { code: 1 }),
};
function fail(rows, action, context) {
  ACTIONS[action](rows, context);
  throw new Error('declined');
}
const Shop = defineMachine({
  state: () =>
    new LargeMap([['old', { code: 1 }]], { indexes: { code: { fields: ['code'], unique: true } } }),
  commands: {
    fail,
    succeed: (rows, action, context) => void ACTIONS[action](rows, context),
    plan(_, action, { after, enqueue }) {
      after(10, 'later', action);
      enqueue('mail', action);
    },
  },
  timers: { later: fail },
  outbox: { mail: { done: (rows, { input }, context) => fail(rows, input, context) } },
});

function warningsOf(calls) {
  const machine = Shop.create();
  const warnings = [];
  machine.memberStarted({ logger: { warn: (_, message) => warnings.push(message) } });
  for (const [at, [name, action]] of calls.entries()) {
    machine.apply(Shop.call(name, action), { index: at + 1, timeMs: 0, machineVersion: 1 });
  }
  return warnings;
}

test.each(['set', 'update', 'delete', 'clear', 'addIndex', 'dropIndex', 'after', 'enqueue'])(
  'a command that throws after %s gets a warning that names the option',
  (action) => {
    expect(warningsOf([['fail', action]])).toEqual([
      expect.stringMatching(/^the command 'fail' threw after .*transactional: true/),
    ]);
  },
);

test.each(['get', 'deleteNothing', 'duplicate'])('%s changes nothing, so no warning', (action) => {
  const earlier = [
    ['succeed', 'after'],
    ['succeed', 'set'],
  ];
  expect(warningsOf([...earlier, ['fail', action]])).toEqual([]);
});

test('openCluster warns once about each command, timer and done', async () => {
  const { box, clock, failureOf, member, run, said } = await releasing(Shop, { size: 1 });
  member('a').consume('box', 'mail', () => undefined);
  for (const action of ['set', 'after']) {
    expect(await failureOf(box('a').fail(action))).toMatchObject({ message: 'declined' });
    await run(box('a').plan(action));
    await clock.advance(1000);
  }
  const steps = said(/transactional: true/).map(
    (line) => /'box', (.*) threw after/.exec(JSON.stringify(line))[1],
  );
  expect(steps.sort()).toEqual(['outbox.mail.done', "the command 'fail'", "the timer 'later'"]);
});
