// The form of the messages that compare keys: a list of the header that every message has, a number
// for the kind of message, and the values of its fields. The names of the fields would be a third
// of what two equal sites send beyond the header.
import { frameError } from '../../../lib/bytes.ts';
import { isPlainObject } from '../../../lib/check-arguments.ts';
import type { CompareRequest, SyncRequest, SyncResponse } from '../../stream/index.ts';

interface Form {
  /** The field that all messages of this kind have, with the same value. It is not sent. */
  readonly fixed?:
    | readonly ['type', CompareRequest['type']]
    | readonly ['isEqual' | 'isReading', true];
  readonly fields: readonly string[];
}

/** The index is sent, so new kinds go to the end. */
const FORMS: readonly Form[] = [
  { fixed: ['type', 'compare'], fields: ['summary', 'plan'] },
  { fixed: ['type', 'cells'], fields: ['sketch', 'from', 'to'] },
  { fixed: ['type', 'find'], fields: ['hashes', 'planId', 'names', 'isWhole'] },
  { fixed: ['isEqual', true], fields: [] },
  { fixed: ['isReading', true], fields: [] },
  { fields: ['plan'] },
  { fields: ['cells', 'sketch'] },
  { fields: ['found', 'same', 'upTo'] },
  { fixed: ['type', 'range'], fields: ['namespace', 'behind', 'digests'] },
];

/** Returns undefined for a message that compares nothing. */
export function toComparingForm(
  message: SyncRequest | SyncResponse,
): readonly unknown[] | undefined {
  const kind = FORMS.findIndex(({ fields: [first = ''], fixed }) => {
    if (fixed === undefined) return Reflect.get(message, first) !== undefined;
    return Reflect.get(message, fixed[0]) === fixed[1];
  });
  const values = FORMS[kind]?.fields.map((name): unknown => Reflect.get(message, name) ?? null);
  if (values === undefined) return undefined;
  while (values.at(-1) === null) values.pop();
  const { standing, wantsMarks } = message;
  return [wantsMarks === true ? { standing, wantsMarks } : { standing }, kind, ...values];
}

/** Gives the values their names, and does not check them. Throws ERR_FRAME. */
export function fromComparingForm(list: unknown): object {
  const [header, kind, ...values]: readonly unknown[] = Array.isArray(list) ? list : [];
  const form = typeof kind === 'number' ? FORMS[kind] : undefined;
  if (form === undefined || !isPlainObject(header)) throw frameError('its kind is not known here');
  const { standing, wantsMarks } = header;
  const message: Record<string, unknown> = { standing, wantsMarks };
  if (form.fixed !== undefined) message[form.fixed[0]] = form.fixed[1];
  for (const [at, name] of form.fields.entries()) message[name] = values[at] ?? undefined;
  return message;
}
