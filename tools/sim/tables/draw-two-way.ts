// Draws a run with two-way tables from its seed.
import { typeOf } from './column-types.ts';
import { Dice } from './dice.ts';
import { drawTables } from './draw-tables.ts';
import type { Plan, Step, Table, Trait } from './plan.ts';

const WRITES = {
  insert: 5,
  update: 6,
  'change key': 2,
  'change parent': 2,
  'rotate unique': 2,
  replace: 2,
  delete: 4,
  truncate: 1,
};
const FAULTS = { 'cut source': 2, 'cut target': 2, copy: 1, stop: 1, start: 1 };
const TRAITS: readonly Trait[] = [
  'unique key',
  'partitions',
  'stamp trigger',
  'deferred foreign keys',
];
/** The types that the guide allows in the key of a two-way table. */
const KEY_TYPE =
  /^(\w*int(eger)?$|amount|numeric\(|uuid|bytea|boolean|date|timestamp|(var)?char|text( |$))/;

export function drawTwoWayPlan(seed: number): Plan {
  const dice = new Dice(seed);
  const settings = (['notify', 'extremes'] as const).filter(() => dice.chance(0.2));
  const outline = { from: 'postgres', to: 'postgres', target: 'same schema', settings } as const;
  const tables = drawTables(dice, outline)
    .filter(({ traits }) => !traits.includes('audit table'))
    .map(fitTable);
  const twoWay = dice.pick(['newerWins', 'primaryWins'] as const);
  const pollMs = dice.pick([1, 10, 100]);
  const steps = drawSteps(dice, tables);
  const resolved = dice.chance(0.5) ? (['resolved collisions'] as const) : [];
  return { ...outline, settings: [...settings, ...resolved], twoWay, pollMs, tables, steps };
}

function fitTable(table: Table): Table {
  const keys = [...table.key, ...table.references.flatMap(({ columns }) => columns)];
  const columns = table.columns.map((column) => {
    const isUnfitKey = keys.includes(column.id) && !KEY_TYPE.test(typeOf(column).sql[0]);
    const isLimited = column.type === 'checked' || column.type.startsWith('large');
    return isUnfitKey || isLimited ? { ...column, type: 'int' } : column;
  });
  return { ...table, columns, traits: table.traits.filter((trait) => TRAITS.includes(trait)) };
}

/** In each round, the databases are either apart, or replicated with faults while they write. */
function drawSteps(dice: Dice, tables: readonly Table[]): readonly Step[] {
  const step = (action: Step['action'], table = dice.pick(tables).id): Step => {
    const count = dice.chance(0.05) ? 110 + dice.below(150) : 1 + dice.below(12);
    return { action, table, count, salt: dice.below(2 ** 30) };
  };
  const round = () => {
    const isApart = dice.chance(0.5);
    const steps = Array.from({ length: 2 + dice.below(8) }, () =>
      step(!isApart && dice.chance(0.25) ? dice.weighted(FAULTS) : dice.weighted(WRITES)),
    );
    // Both sides insert into an emptied table, and so use some of its former keys again.
    if (isApart && dice.chance(0.25)) {
      const { id } = dice.pick(tables);
      const insert = (side: number) => {
        const drawn = step('insert', id);
        return { ...drawn, count: 30, salt: drawn.salt - (drawn.salt % 2) + side };
      };
      const emptying = [insert(0), step('check'), step('truncate', id), step('check')];
      return [...emptying, step('stop'), insert(0), insert(1), ...steps, step('check')];
    }
    const migrations = dice.chance(0.3) ? [step('add column')] : [];
    return [...(isApart ? [step('stop')] : []), ...steps, step('check'), ...migrations];
  };
  return [
    ...[...tables, ...tables].map(({ id }) => step('insert', id)),
    step(dice.pick(['start', 'check', 'check'])),
    ...Array.from({ length: 2 + dice.below(3) }, round).flat(),
    ...(dice.chance(0.4) ? [step('uninstall'), step('insert'), step('truncate')] : []),
  ];
}
