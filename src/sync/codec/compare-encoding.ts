// The positional encoding of consistency check messages: a list of the header, a number for the
// kind of message, and the values of its fields. Field names would make up a third of what two
// identical sites send beyond the header.
import { frameError } from '../../lib/bytes.ts';
import { isPlainObject } from '../../lib/check-arguments.ts';
import {
  type CompareRequest,
  type SyncRequest,
  type SyncResponse,
  wireNameOf,
} from '../protocol/index.ts';

interface CompareLayout {
  /** The field that all messages of this kind have, with the same value. It is not sent. */
  readonly fixed?:
    | readonly ['type', CompareRequest['type']]
    | readonly ['isEqual' | 'isReading', true];
  readonly fields: readonly string[];
}

const ENVELOPE_FIELDS = ['header', 'wantsCursorHistory'].map(wireNameOf);

/** The index is sent, so new kinds go to the end. */
const LAYOUTS: readonly CompareLayout[] = [
  { fixed: ['type', 'compare'], fields: ['summary', 'plan'] },
  { fixed: ['type', 'cells'], fields: ['sketch', 'from', 'to'] },
  { fixed: ['type', 'find'], fields: ['hashes', 'planId', 'names', 'isWhole'] },
  { fixed: ['isEqual', true], fields: [] },
  { fixed: ['isReading', true], fields: [] },
  { fields: ['plan'] },
  { fields: ['cells', 'sketch'] },
  { fields: ['found', 'same', 'upTo'] },
  { fixed: ['type', 'range'], fields: ['namespace', 'afterKey', 'digests'] },
];

/** Returns undefined for a message that is not part of a consistency check. */
export function toCompareList(message: SyncRequest | SyncResponse): readonly unknown[] | undefined {
  const kind = LAYOUTS.findIndex(({ fields: [first = ''], fixed }) => {
    if (fixed === undefined) return Reflect.get(message, first) !== undefined;
    return Reflect.get(message, fixed[0]) === fixed[1];
  });
  const values = LAYOUTS[kind]?.fields.map((name): unknown => Reflect.get(message, name) ?? null);
  if (values === undefined) return undefined;
  while (values.at(-1) === null) values.pop();
  const { header, wantsCursorHistory } = message;
  return [
    wantsCursorHistory === true ? { header, wantsCursorHistory } : { header },
    kind,
    ...values,
  ];
}

/** Returns the message with its wire names, without validating it. Throws ERR_FRAME. */
export function fromCompareList(list: unknown): object {
  const [envelope, kind, ...values]: readonly unknown[] = Array.isArray(list) ? list : [];
  const layout = typeof kind === 'number' ? LAYOUTS[kind] : undefined;
  if (layout === undefined || !isPlainObject(envelope))
    throw frameError('its message kind is unknown');

  const message: Record<string, unknown> = {};
  for (const name of ENVELOPE_FIELDS) message[name] = envelope[name];
  if (layout.fixed !== undefined) message[layout.fixed[0]] = layout.fixed[1];
  for (const [at, name] of layout.fields.entries())
    message[wireNameOf(name)] = values[at] ?? undefined;
  return message;
}
