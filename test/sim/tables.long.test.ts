// Random tables between real databases. `npm run sim -- tables` runs more of them.
import * as databases from 'coxswain/databases';
import { afterAll, describe, expect, it } from 'vitest';
import { canonical } from '../../tools/sim/tables/canonical.ts';
import type { Library } from '../../tools/sim/tables/database.ts';
import { drawPlan } from '../../tools/sim/tables/draw-plan.ts';
import type { Plan, Step } from '../../tools/sim/tables/plan.ts';
import { shrink } from '../../tools/sim/tables/shrink.ts';
import { Workshop } from '../../tools/sim/tables/workshop.ts';

/** Each of PostgreSQL, MariaDB and SQLite is a source and a target. 16 has two-way tables. */
const SEEDS = [0, 1, 4, 7, 12, 15, 16];

const workshop = new Workshop(databases);
await workshop.open(['postgres', 'mariadb', 'sqlite'], ['running']);
for (const [kind, reason] of workshop.missing)
  console.warn(`Seeds with ${kind} are skipped: ${reason}`);
afterAll(() => workshop.close());

describe('random tables between real databases', () => {
  for (const seed of SEEDS) {
    const plan = drawPlan(seed);
    const way = plan.twoWay ? 'in both directions' : `from ${plan.from} to ${plan.to}`;
    it.skipIf(!workshop.canRun(plan))(`become equal ${way}`, async () => {
      const { failure } = await workshop.run(plan);
      expect(failure, `npm run sim -- tables --minimize ${seed}`).toBeUndefined();
    });
  }
});

const step = (action: Step['action']): Step => ({ action, table: 0, count: 4, salt: 1 });
const PLAN: Plan = {
  from: 'sqlite',
  to: 'sqlite',
  target: 'same schema',
  settings: [],
  pollMs: 5,
  tables: [
    {
      id: 0,
      name: 'items',
      columns: [{ id: 0, name: 'id', type: 'int', isNullable: false, isUnique: false }],
      key: [0],
      references: [],
      traits: [],
    },
  ],
  steps: (['insert', 'check', 'delete', 'check', 'uninstall'] as const).map(step),
};

type Change = (sync: databases.TableSync, options: databases.SyncTablesOptions) => unknown;

/** Runs a plan with a library that `change` has broken, and returns the judge's verdict. */
async function judge(change: Change, plan = PLAN): Promise<string | undefined> {
  const library: Library = {
    ...databases,
    syncTables: async (options) => {
      // After a cutover, the judge tries this option, and expects the start itself to fail.
      if (options.deletes !== undefined) return databases.syncTables(options);
      const sync = await databases.syncTables({ ...options, start: false });
      await change(sync, options);
      void sync.run({ signal: new AbortController().signal });
      return sync;
    },
  };
  const broken = new Workshop(library);
  await broken.open(['sqlite'], []);
  const { failure } = await broken.run(plan).finally(() => broken.close());
  return failure?.fault;
}

describe.skipIf(!workshop.canRun(PLAN))('the judge of tables', () => {
  const idle: Change = (sync) =>
    Object.assign(sync, { run: async () => {}, caughtUp: async () => {} });

  it('accepts the library as it is', async () => {
    expect(await judge(() => undefined)).toBeUndefined();
  });

  it('notices a library that writes nothing', async () => {
    expect(await judge(idle)).toBe('rows differ');
  });

  it('is not satisfied by a library that refuses every schema', async () => {
    const error = Object.assign(new Error('no: drop table items'), { code: 'ERR_SCHEMA' });
    expect(await judge(() => Promise.reject(error))).toBe('schema refused');
  });

  it('is not satisfied by a library that rejects every row', async () => {
    const rejectAll: Change = (sync, options) => {
      const from = options.from as databases.SqliteDatabase;
      const ids = () => from.transact('read', (file) => file.select('select id from items'));
      const rejected = async () => ids().map(([id]) => ({ table: 'items', key: { id: `${id}` } }));
      const error = Object.assign(new Error('rows are rejected'), { code: 'ERR_INCOMPLETE' });
      Object.assign(idle(sync, options), { rejected, caughtUp: () => Promise.reject(error) });
    };
    expect(await judge(rejectAll)).toBe('valid row rejected');
  });

  it('notices a trigger that breaks the writes of the application', async () => {
    const trigger = "create trigger t after delete on items begin select json('{'); end";
    const breakWrites: Change = (_, { from }) =>
      (from as databases.SqliteDatabase).transact('write', (file) => file.execute(trigger));
    expect(await judge(breakWrites)).toBe('application fails');
  });

  it('notices a verify that finds everything equal', async () => {
    const report = { equal: true, missing: [], mismatch: [], extra: [] };
    const blind: Change = (sync) => Object.assign(sync, { verify: async () => report });
    const plan = { ...PLAN, steps: [step('insert'), step('verify')] };
    expect(await judge(blind, plan)).toBe('wrong verdict');
  });

  it('notices a cutover after which an insert without an id fails', async () => {
    const columns = [
      { id: 0, name: 'id', type: 'serial', isNullable: false, isUnique: false },
      { id: 1, name: 'entry', type: 'int', isNullable: true, isUnique: false },
    ];
    const plan = { ...PLAN, tables: [{ ...PLAN.tables[0], columns }], steps: [step('cut over')] };
    const unnumbered = 'drop table items; create table items (id int primary key not null, entry)';
    const loseNumbering: Change = (sync, { to }) => {
      const file = to as databases.SqliteDatabase;
      const real = sync.cutOver.bind(sync);
      const cutOver = (options) =>
        real(options).finally(() => file.transact('write', (each) => each.execute(unnumbered)));
      Object.assign(sync, { cutOver });
    };
    expect([await judge(() => undefined, plan), await judge(loseNumbering, plan)]).toEqual([
      undefined,
      'application fails',
    ]);
  });

  it('notices a cutover that lets the stream start again', async () => {
    const rehearse: Change = (sync) => {
      const real = sync.cutOver.bind(sync);
      Object.assign(sync, { cutOver: () => real({ dryRun: true }) });
    };
    expect(await judge(rehearse, { ...PLAN, steps: [step('cut over')] })).toBe('rows destroyed');
  });

  it('notices a copy that chases new rows', async () => {
    const chase: Change = (sync, { from }) => {
      const count = () =>
        (from as databases.SqliteDatabase).transact('read', (file) =>
          file.select('select count(*) from items'),
        )[0]?.[0];
      const scan = async () => {
        for (let seen = count(); count() !== seen; seen = count()) await new Promise(setImmediate);
        return { equal: true };
      };
      Object.assign(sync, { copy: scan, verify: scan, cutOver: scan });
    };
    const plan = { ...PLAN, steps: [step('write steadily')] };
    expect([await judge(() => undefined, plan), await judge(chase, plan)]).toEqual([
      undefined,
      'scan never ends',
    ]);
  });

  it('shrinks a failing plan to the steps that it needs', async () => {
    const small = await shrink(PLAN, async (plan) => (await judge(idle, plan)) === 'rows differ');
    expect(small.steps.map(({ action }) => action)).toEqual(['insert', 'check']);
  });
});

describe('the canonical form of a value', () => {
  it.each([
    ['number', '1.50', '15e-1', '1.5000000000000000000001'],
    ['number', '9007199254740993', '09007199254740993.0', '9007199254740992'],
    ['time', '2024-01-01 00:00:10.500+00', '2024-01-01T00:00:10.5Z', '2024-01-01 00:00:10.5+01'],
    ['json', '{"a": 1.0, "b": "1"}', '{"b":"1","a":1}', '{"a":1,"b":1}'],
    ['json', '[9007199254740993]', '[ 9007199254740993 ]', '[9007199254740992]'],
    ['text', 'a', 'a', 'a '],
  ] as const)('of the %s %s is that of %s, but not that of %s', (family, value, same, other) => {
    expect(canonical(family, same)).toBe(canonical(family, value));
    expect(canonical(family, other)).not.toBe(canonical(family, value));
  });
});
