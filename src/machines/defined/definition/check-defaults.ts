// Checks the option `defaults` against the tables that `state` declares.
import { invalidOption } from '../../../host/index.ts';
import { isPlainObject } from '../../../lib/check-arguments.ts';
import { invalidArgument, messageOf } from '../../../lib/error-helpers.ts';
import { copyOf } from '../recorder/copy.ts';
import { RowFiller } from '../recorder/row-filler.ts';
import { type Fields, pathOfTable, tableShapeOf } from '../recorder/shapes.ts';

/** Returns the defaults by field. Throws ERR_INVALID_OPTION. */
export function checkDefaults(
  defaults: object,
  createState: () => unknown,
  isStrict: boolean | undefined,
): ReadonlyMap<string | null, RowFiller> {
  if (!isStrict) throw invalidArgument('defineMachine: defaults needs strict: true');
  const state = createState();
  const given = isPlainObject(state) ? Object.entries(defaults) : [[null, defaults] as const];
  const fillers = new Map<string | null, RowFiller>();
  for (const [field, values] of given) {
    if (values === undefined) continue;
    const name = field === null ? 'defaults' : `defaults.${field}`;
    const shape = tableShapeOf(field === null ? state : (state as Fields)[field]);
    if (shape !== 'map' && shape !== 'largeMap') {
      throw invalidArgument(
        `defineMachine: ${name} needs a Map or a LargeMap in ${pathOfTable(field)}`,
      );
    }
    if (!isPlainObject(values) || Object.values(values).includes(undefined)) {
      throw invalidOption(
        `defineMachine: ${name}`,
        values,
        'an object with a value for each field',
      );
    }
    try {
      fillers.set(field, new RowFiller(copyOf(values, name) as Fields));
    } catch (error) {
      throw invalidArgument(`defineMachine: ${messageOf(error)}`);
    }
  }
  return fillers;
}
