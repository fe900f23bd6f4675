// The limits on the input of a machine's call, which are the same for JSON and for workers. They
// are checked before the input is decoded, and never for an entry of the log.
import { type PackedSize, sizeOfPacked } from '../encoding/msgpackr/index.ts';
import { HttpError } from './common/index.ts';

/** A million empty objects fit into a body, and would block the member for seconds. */
const MAX_OBJECTS = 2 ** 18;
/** So would the 400,000 entries of one dictionary. */
const MAX_ENTRIES = 2 ** 16;
/** The longest body of JSON cannot have more. */
const MAX_VALUES = 2 ** 21;

export function requireSmall({ entries, objects, values }: PackedSize): void {
  const refusal = (what: string) =>
    new HttpError(413, 'ERR_COMMAND_TOO_LARGE', `the input has more than ${what}`);
  if (objects > MAX_OBJECTS) throw refusal(`${MAX_OBJECTS} objects and arrays`);
  if (values > MAX_VALUES) throw refusal(`${MAX_VALUES} values`);
  if (entries <= MAX_ENTRIES) return;
  throw refusal(`${MAX_ENTRIES} entries of dictionaries; send a list of pairs, or split the call`);
}

/** In a worker's call of a defined machine, all bytes are wrapped values. */
export function requireSmallCall(call: unknown): void {
  const sum = { entries: 0, objects: 0, values: 0 };
  const add = (part: unknown): void => {
    if (typeof part !== 'object' || part === null) return;
    if (!(part instanceof Uint8Array)) return Object.values(part).forEach(add);
    const { entries, objects, values } = sizeOfPacked(part);
    sum.entries += entries;
    sum.objects += objects;
    sum.values += values;
  };
  add(call);
  requireSmall(sum);
}
