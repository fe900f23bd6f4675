// The converters that name the meaning of each ambiguous pair of types in a plan.
import type { Converter } from 'coxswain/databases';
import { typeOf } from './column-types.ts';
import { type Column, dialectOf, type Plan } from './plan.ts';
import type { World } from './world.ts';

export function convertersOf({ listed, plan }: World): Readonly<Record<string, Converter>> {
  const entries = listed.flatMap(({ columns, key }) =>
    columns.flatMap((column): (readonly [string, Converter])[] => {
      if (column.type === 'bytes of text') return [[column.name, 'utf8Text']];
      if (!changesZone(plan, column)) return [];
      return [[column.name, key.includes(column.id) ? 'asIs' : { zone: 'UTC' }]];
    }),
  );
  return Object.fromEntries(entries);
}

/** Only the databases of PostgreSQL are not in UTC. */
function changesZone({ from, target, to }: Plan, column: Column): boolean {
  const [postgres, mysql] = typeOf(column).sql;
  if (from !== 'postgres' || dialectOf(to) !== 'mysql') return false;
  const isInstant = target === 'same schema' && mysql.startsWith('timestamp');
  return /^timestamp[^[]*$/.test(postgres) && postgres.startsWith('timestamptz') !== isInstant;
}
