// Finds out whether values are similar enough to be the rows of a table, and words its cells.
import { clip } from '../../../lib/clip.ts';
import { keyOfStep, open } from './typed-values.ts';

export interface Columns {
  readonly names: readonly string[];
  /** The cells of each value, or undefined for one that is not an object or was not read. */
  readonly rows: readonly (readonly string[] | undefined)[];
  /** The number of fields that have no column. */
  readonly omitted: number;
}

const MAX_COLUMNS = 8;
const MAX_CELL = 60;
const MAX_NAME = 30;
/** Without quotes, such a string would be invisible, or look like a value of another type. */
const AMBIGUOUS = /^$|^[\s"[{]|\s$|^(-?[\d.]+(e.*|n)?|true|false|null|undefined|NaN|-?Infinity)$/;

/**
 * Takes parsed typed JSON. Returns undefined unless more than half of the values are objects, and
 * more than half of the cells would be filled. The most common fields get the columns.
 */
export function columnsOf(values: readonly unknown[]): Columns | undefined {
  const records = values.map((value) => {
    const [type, fields] = open(value);
    return type === 'object' || type === 'dictionary' ? fields : undefined;
  });
  const objects = records.filter((fields) => fields !== undefined);
  const uses = new Map<string, number>();
  for (const fields of objects) {
    for (const step of fields.keys()) uses.set(step, (uses.get(step) ?? 0) + 1);
  }
  const common = [...uses].sort(([, one], [, other]) => other - one).slice(0, MAX_COLUMNS);
  const filled = common.reduce((sum, [, count]) => sum + count, 0);
  if (2 * objects.length <= values.length || 2 * filled <= objects.length * common.length) {
    return undefined;
  }
  const steps = [...uses.keys()].filter((step) => common.some(([chosen]) => chosen === step));
  return {
    names: steps.map((step) => clip(keyOfStep(step), MAX_NAME)),
    rows: records.map((fields) => fields && steps.map((step) => cellText(fields.get(step)))),
    omitted: uses.size - steps.length,
  };
}

/** A field that the row lacks is empty. */
function cellText(json: unknown): string {
  if (json === undefined) return '';
  if (typeof json === 'string' && !AMBIGUOUS.test(json)) return clip(json, MAX_CELL);
  const text = JSON.stringify(json)
    .replace(/^\{"\$bigint":"([^"]*)"\}$/, '$1n')
    .replace(/^\{"\$(?:number|date)":"([^"]*)"\}$/, '$1')
    .replace(/^\{"\$undefined":\w+\}$/, 'undefined');
  return clip(text, MAX_CELL);
}
