// Draws everything about a run from its seed.
import { Dice } from './dice.ts';
import { drawTables } from './draw-tables.ts';
import { drawTwoWayPlan } from './draw-two-way.ts';
import {
  dialectOf,
  KINDS,
  type Plan,
  SERVER_ACTIONS,
  type Setting,
  type Step,
  type Table,
} from './plan.ts';

const HARDSHIPS = ['silence source', 'silence target', 'write steadily'] as const;

const RESTORES = ['restore source', 'restore target'] as const;

type AddedAction = (typeof HARDSHIPS | typeof RESTORES | typeof SERVER_ACTIONS)[number];

const WEIGHTS: Readonly<Record<Exclude<Step['action'], AddedAction>, number>> = {
  insert: 20,
  update: 16,
  'change key': 10,
  'change parent': 8,
  'rotate unique': 8,
  replace: 5,
  delete: 12,
  truncate: 2,
  'add column': 3,
  'drop column': 2,
  'rename column': 1,
  'rename key': 1,
  'widen column': 2,
  'rewrite table': 1,
  'recreate table': 1,
  'move partition': 5,
  start: 4,
  stop: 5,
  check: 10,
  copy: 2,
  verify: 4,
  'cut over': 1,
  'pass an hour': 3,
  'cut source': 3,
  'cut target': 3,
  'roll back': 2,
  'commit late': 2,
  'change list': 3,
  'break table': 2,
  uninstall: 1,
};

export const ACTIONS: readonly string[] = [
  ...Object.keys(WEIGHTS),
  ...HARDSHIPS,
  ...RESTORES,
  ...SERVER_ACTIONS,
];

export type MysqlCapture = 'binlog' | 'triggers';

/** Any 16 seeds in a row have all pairs of databases. One of 32 has two-way tables. */
export function drawPlan(seed: number, mysqlCapture?: MysqlCapture): Plan {
  if (seed % 32 === 16) return drawTwoWayPlan(seed);
  const dice = new Dice(seed);
  const from = KINDS[Math.floor(seed / 4) % 4] ?? 'postgres';
  const to = KINDS[seed % 4] ?? 'postgres';
  const target = dice.weighted({ 'same schema': 3, createTables: 1, 'proposed statements': 1 });
  const capture = dice.weighted({ triggers: 7, notify: 1, timestamps: 1 });
  const chances: readonly (readonly [Setting, number])[] = [
    ['plain source role', from === 'sqlite' || capture === 'timestamps' ? 0 : 0.4],
    ['plain target role', to === 'sqlite' ? 0 : 0.4],
    ['named stream', 0.5],
    ['extremes', 0.25],
    ['old charset', [from, to].map(dialectOf).includes('mysql') ? 0.1 : 0],
  ];
  const settings = chances.filter(([, chance]) => dice.chance(chance)).map(([name]) => name);
  if (from === 'postgres' && capture !== 'triggers') settings.push(capture);
  const outline = { from, to, target, settings };
  const tables = drawTables(dice, outline);
  const pollMs = dice.pick([10, 100, 1000]);
  const plan = { ...outline, pollMs, tables, steps: drawSteps(dice, tables) };
  return addCapture(dice, addMove(dice, addHardships(dice, plan)), mysqlCapture);
}

/** Gives a source in MariaDB or MySQL triggers, or else perhaps trouble with its server. */
function addCapture(dice: Dice, plan: Plan, wanted: MysqlCapture | undefined): Plan {
  if (dialectOf(plan.from) !== 'mysql') return plan;
  const drawn = dice.weighted({ binlog: 3, triggers: 2 });
  if ((wanted ?? drawn) === 'triggers')
    return { ...plan, settings: [...plan.settings, 'triggers'] };
  const steps = [...plan.steps];
  for (const action of SERVER_ACTIONS.filter(() => dice.chance(0.2))) {
    const table = dice.pick(plan.tables).id;
    insertStep(dice, steps, {
      action,
      table,
      count: 1 + dice.below(12),
      salt: dice.below(2 ** 30),
    });
  }
  // A few plans keep the keys for which the log is refused.
  return {
    ...plan,
    steps,
    tables: dice.chance(0.1) ? plan.tables : plan.tables.map(withLoggedKey),
  };
}

function withLoggedKey(table: Table): Table {
  const bound = [...table.key, ...table.references.flatMap(({ columns }) => columns)];
  const columns = table.columns.map((each) =>
    bound.includes(each.id) && /^(double|float|time|set)$/.test(each.type)
      ? { ...each, type: 'int' }
      : each,
  );
  return { ...table, columns };
}

/** A table that only some steps name. With timestamps, it gets a column for them. */
function addedTable(plan: Plan, name: string, types: Readonly<Record<string, string>>): Table {
  const time = plan.settings.includes('timestamps') ? { updated_at: 'write time' } : {};
  const columns = Object.entries({ ...types, ...time }).map(([column, type], id) => ({
    id,
    name: column,
    type,
    isNullable: id > 0 && type !== 'write time',
    isUnique: false,
  }));
  const id = 1 + Math.max(...plan.tables.map((table) => table.id));
  return { id, name, columns, key: [0], references: [], traits: [] };
}

/** Puts a step somewhere between the first start and the last check. */
function insertStep(dice: Dice, steps: Step[], step: Step): void {
  const first = steps.findIndex(({ action }) => action === 'start' || action === 'check') + 1;
  const last = steps.findLastIndex(({ action }) => action === 'check');
  steps.splice(first + dice.below(last - first + 1), 0, step);
}

/** Adds restores, a table whose rows the database numbers, and a cutover after the last check. */
function addMove(dice: Dice, plan: Plan): Plan {
  const tickets = addedTable(plan, 'tickets', {
    id: dice.pick(['serial', 'big serial']),
    entry: 'int',
  });
  const step = (action: Step['action'], table = tickets.id): Step => ({
    action,
    table,
    count: 1 + dice.below(12),
    salt: dice.below(2 ** 30),
  });
  const steps = [step('insert'), ...plan.steps];
  for (const action of RESTORES.filter(() => dice.chance(0.3))) {
    insertStep(dice, steps, step(action, dice.pick(plan.tables).id));
  }
  steps.splice(steps.findLastIndex(({ action }) => action === 'check') + 1, 0, step('cut over'));
  return { ...plan, tables: [...plan.tables, tickets], steps };
}

/** Adds silent connections, and a table for a writer that never stops. */
function addHardships(dice: Dice, plan: Plan): Plan {
  const journal = addedTable(plan, 'journal', { id: 'int' });
  const actions = HARDSHIPS.filter(() => dice.chance(0.3));
  const steps = [...plan.steps];
  for (const action of actions) {
    const step = { action, table: journal.id, count: dice.below(60), salt: dice.below(2 ** 30) };
    insertStep(dice, steps, step);
  }
  const tables = actions.includes('write steadily') ? [...plan.tables, journal] : plan.tables;
  return { ...plan, tables, steps };
}

function drawSteps(dice: Dice, tables: readonly Table[]): readonly Step[] {
  const step = (action: Step['action'], table = dice.pick(tables).id): Step => {
    // More rows than the first page of a copy has, and than a target may refuse.
    const count = dice.chance(0.08) ? 110 + dice.below(150) : 1 + dice.below(12);
    return { action, table, count, salt: dice.below(2 ** 30) };
  };
  const fill = () => tables.filter(() => dice.chance(0.9)).map(({ id }) => step('insert', id));
  return [
    ...fill(),
    ...tables.filter(() => dice.chance(0.7)).map(({ id }) => step('change parent', id)),
    step(dice.pick(['start', 'check'])),
    ...Array.from({ length: 6 + dice.below(18) }, () => step(dice.weighted(WEIGHTS))),
    step('check'),
    ...(dice.chance(0.4) ? [step('uninstall'), ...fill()] : []),
  ];
}
