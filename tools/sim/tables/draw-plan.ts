// Draws everything about a run from its seed.
import { Dice } from './dice.ts';
import { drawTables } from './draw-tables.ts';
import { drawTwoWayPlan } from './draw-two-way.ts';
import { dialectOf, KINDS, type Plan, type Setting, type Step, type Table } from './plan.ts';

const HARDSHIPS = ['silence source', 'silence target', 'write steadily'] as const;

const WEIGHTS: Readonly<Record<Exclude<Step['action'], (typeof HARDSHIPS)[number]>, number>> = {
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

export const ACTIONS: readonly string[] = [...Object.keys(WEIGHTS), ...HARDSHIPS];

/** Any 16 seeds in a row have all pairs of databases. One of 32 has two-way tables. */
export function drawPlan(seed: number): Plan {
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
  return addHardships(dice, { ...outline, pollMs, tables, steps: drawSteps(dice, tables) });
}

/** Adds silent connections, and a table for a writer that never stops. */
function addHardships(dice: Dice, plan: Plan): Plan {
  const id = 1 + Math.max(...plan.tables.map((table) => table.id));
  const column = { id: 0, name: 'id', type: 'int', isNullable: false, isUnique: false };
  const time = { ...column, id: 1, name: 'updated_at', type: 'write time', isNullable: true };
  const columns = plan.settings.includes('timestamps') ? [column, time] : [column];
  const journal = { id, name: 'journal', columns, key: [0], references: [], traits: [] };
  const actions = HARDSHIPS.filter(() => dice.chance(0.3));
  const steps = [...plan.steps];
  for (const action of actions) {
    const first = steps.findIndex((step) => step.action === 'start' || step.action === 'check') + 1;
    const last = steps.findLastIndex((step) => step.action === 'check');
    const step = { action, table: id, count: dice.below(60), salt: dice.below(2 ** 30) };
    steps.splice(first + dice.below(last - first + 1), 0, step);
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
