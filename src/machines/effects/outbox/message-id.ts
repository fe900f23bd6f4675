// The ID of a message, which receivers use as an idempotency key.
//
// The problem: a counter would begin again in another cluster and after a restore, so different
// messages would share an ID. But a restored cluster runs `done`, `failed` and timers again, and
// what they enqueue must get the ID that it had before, or a receiver pays twice.
//
// The rule: an ID is a hash of the cause of the message, its name, its position among the messages
// with that name and cause, its key and its input. A command's cause is its entry, in its cluster
// and machine. The cause of `done` or `failed` is the message that has ended. A timer stores the
// cause of the step that has set it. So does a message with a chosen ID, since others may have had
// that ID.
//
// An ID has the form of a UUID of version 8 (RFC 9562), which many services ask for.
import { hash } from 'node:crypto';
import type { ApplyContext } from '../../../contracts/index.ts';
import type { NewMessage, StoredMessage } from './message-blocks.ts';

/** In `openCluster`, the context of an entry also says in which cluster and machine it runs. */
export type PlacedContext = ApplyContext & { readonly origin?: string };

/** Distinguishes an entry from every other entry of any cluster. */
export function causeOfEntry(entry: PlacedContext): string {
  const { index, origin = '', term, timeMs, wallMs = timeMs } = entry;
  return `${index} ${term} ${timeMs} ${wallMs} ${origin}`;
}

/** The cause that a timer stores, or a message with a chosen ID. */
export function causeOfEffect(cause: string, name: string, position: number): string {
  return hash('sha256', `${textOf(cause)}${textOf(name)}${position}`, 'base64url');
}

export function causeOfEnd(how: 'done' | 'failed', { cause, id }: StoredMessage): string {
  return `${how} ${cause ?? id}`;
}

export function messageIdOf(cause: string, position: number, message: NewMessage): string {
  const { input, key, name } = message;
  return uuidOf(`${textOf(cause)}${textOf(name)}${position};${textOf(key)}${textOf(input)}`);
}

/** The ID under the first rules of the outbox. */
export function numberedIdOf(number: number, entry: PlacedContext): string {
  return uuidOf(`${number} ${causeOfEntry(entry)}`);
}

/** Different wrapped values have different texts, and no text is a prefix of another. */
function textOf(value: unknown): string {
  if (typeof value === 'string') return `"${value.length}:${value}`;
  if (typeof value !== 'object' || value === null)
    return Object.is(value, -0) ? '-0;' : `${value};`;
  if (value instanceof Uint8Array) return `<${hash('sha256', value, 'base64url')}`;
  if (Array.isArray(value)) return `[${value.map(textOf).join('')}]`;
  let text = '{';
  for (const key in value) text += textOf(key) + textOf(Reflect.get(value, key));
  return `${text}}`;
}

function uuidOf(text: string): string {
  const hex = hash('sha256', text, 'hex');
  const variant = '89ab'[Number.parseInt(hex.charAt(16), 16) % 4];
  const third = `8${hex.slice(13, 16)}`;
  const fourth = `${variant}${hex.slice(17, 20)}`;
  return [hex.slice(0, 8), hex.slice(8, 12), third, fourth, hex.slice(20, 32)].join('-');
}
