// Checks the option `defaults` against the tables that `state` declares.
import { shownKey } from '../../encoding/msgpackr/index.ts';
import { invalidOption } from '../../host/index.ts';
import { isPlainObject } from '../../lib/check-arguments.ts';
import { invalidArgument, messageOf } from '../../lib/error-helpers.ts';
import { copyOf } from '../recorder/copy.ts';
import { RowFiller } from '../recorder/row-filler.ts';
import { type Fields, pathOfTable, tableShapeOf } from '../recorder/shapes.ts';

const PORTIONS = 'see coxswain/docs/guide/changing-machines.md#rewriting-rows-in-portions';
const COMPUTED = `. A default is a constant. To give each row its own value, ${PORTIONS}`;
const NESTED = `A default adds only top-level fields. To add a nested field, ${PORTIONS}`;

/** Returns the defaults by field. Throws ERR_INVALID_OPTION. */
export function checkDefaults(
  defaults: object,
  createState: () => unknown,
): ReadonlyMap<string | null, RowFiller> {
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
    const dotted = Object.keys(values).find((key) => key.includes('.'));
    if (dotted !== undefined) {
      const message = `${name} has ${shownKey(dotted)}, which would be one field with a dot`;
      throw invalidArgument(`defineMachine: ${message}. ${NESTED}`);
    }
    try {
      fillers.set(field, new RowFiller(copyOf(values, name) as Fields));
    } catch (error) {
      const isComputed = Object.values(values).some((value) => typeof value === 'function');
      throw invalidArgument(`defineMachine: ${messageOf(error)}${isComputed ? COMPUTED : ''}`);
    }
  }
  return fillers;
}
