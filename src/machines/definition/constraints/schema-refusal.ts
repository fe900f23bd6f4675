// Checks a row by a schema. The row is stored and the schema's output is not, so a default or a
// coercion would approve a wrong row. The output must therefore equal the row.
import { propertyStep, shownKey } from '../../../encoding/msgpackr/index.ts';
import { checkBySchema, type StandardSchema } from '../../../host/index.ts';
import { isObject } from '../../../lib/check-arguments.ts';
import { messageOf } from '../../../lib/error-helpers.ts';
import { isPromised } from '../../envelopes/step-faults.ts';
import { type Fields, shapeOf } from '../../recorder/shapes.ts';
import { areEqual } from '../../values/compare-values.ts';

type AnyMap = ReadonlyMap<unknown, unknown>;

/** Returns why the schema refuses the row, or undefined. */
export function schemaRefusal(schema: StandardSchema, row: unknown): string | undefined {
  try {
    const output = checkBySchema(schema, row, 'the schema does not match', 'row');
    if (isPromised(output)) return 'the schema is asynchronous, but a rule must be synchronous';
    const path = differenceOf(output, row);
    if (path === undefined) return undefined;
    return `the schema would change row${path}, but a constraint only checks`;
  } catch (error) {
    return messageOf(error);
  }
}

/** Returns the path of the first difference. Fields that the schema has stripped do not count. */
function differenceOf(output: unknown, row: unknown): string | undefined {
  if (Object.is(output, row)) return undefined;
  if (!isObject(output) || !isObject(row)) return '';
  const shape = shapeOf(row);
  if (shape !== shapeOf(output)) return '';
  if (shape === 'map') return differenceOfMaps(output as AnyMap, row as AnyMap);
  if (shape === 'set')
    return differenceOf([...(output as Set<unknown>)], [...(row as Set<unknown>)]);
  if (shape !== 'record' && shape !== 'array') return areEqual(output, row) ? undefined : '';
  if (Array.isArray(row) && row.length !== (output as unknown[]).length) return '';
  for (const key of Object.keys(output)) {
    const path = differenceOf((output as Fields)[key], (row as Fields)[key]);
    if (path !== undefined) return (shape === 'array' ? `[${key}]` : propertyStep(key)) + path;
  }
  return undefined;
}

function differenceOfMaps(output: AnyMap, row: AnyMap): string | undefined {
  if (differenceOf([...output.keys()], [...row.keys()]) !== undefined) return '';
  const values = output.values();
  for (const [key, value] of row) {
    const path = differenceOf(values.next().value, value);
    if (path !== undefined) return `.get(${shownKey(key)})${path}`;
  }
  return undefined;
}
