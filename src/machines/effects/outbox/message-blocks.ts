// What an outbox stores, and how a snapshot has it.
//
// A block is a list in MessagePack: the last number that was given out, the term of the last
// exchange, a list of leases, and a list of messages. Each of those is the list of its fields, in
// the order of the tables below. Messages are in the order of their numbers. A message that only
// the first rules have touched omits `REVISED_FIELDS`, so that 0.3.0 can read it. Only a message
// with a chosen ID has `cause`.
import { MsgpackReader, MsgpackWriter } from '../../../encoding/msgpack/index.ts';
import { frameError } from '../../../lib/bytes.ts';
import { groupBySize } from '../../../lib/group-by-size.ts';
import type { MessageError } from '../../definition/outbox-types.ts';
import { bytesOf } from '../../values/fold-value.ts';

/** The function that ends a message, with the wrapped result or the error that it is given. */
export type MessageOutcome = readonly [
  how: 'done' | 'failed',
  value: unknown,
  /** The IDs of the messages that the function has enqueued in the runs that have thrown. */
  enqueued?: readonly string[],
];

/** Marks the dead letter of a timer. */
export type TimerOutcome = readonly [how: 'timer', cause: string | undefined];

export type NewMessage = Pick<StoredMessage, 'cause' | 'input' | 'key' | 'name'>;

/** It never changes, so a snapshot only has to keep a reference. */
export interface StoredMessage {
  /** Counts the messages of its machine. */
  readonly number: number;
  readonly id: string;
  readonly name: string;
  readonly key: string | undefined;
  /** As `wrap` returns it. */
  readonly input: unknown;
  readonly state: 'pending' | 'running' | 'dead';
  /** The entry that has changed it last. */
  readonly index: number;
  /** From when it may be handed out, or since when it is dead: in log time, and as a date. */
  readonly dueMs: number;
  readonly wallMs: number;
  /** How many attempts have begun, have thrown, and have ended without an outcome. */
  readonly attempts: number;
  readonly failures: number;
  readonly lapses: number;
  readonly consumer: string | undefined;
  readonly error: MessageError | undefined;
  /** The entry at which it has joined the queue, or 0. It orders messages with equal due times. */
  readonly turn: number;
  /** Only a dead letter whose `done`, `failed` or timer has thrown has one. */
  readonly outcome: MessageOutcome | TimerOutcome | undefined;
  /** True if it was cancelled while it runs, and its consumer has not yet confirmed that. */
  readonly isCancelled: boolean;
  /** Only if its ID was chosen, and so may be used again: stands for the step that has added it. */
  readonly cause?: string | undefined;
}

/** A consumer has one only while it holds messages. */
export interface ConsumerLease {
  readonly consumer: string;
  readonly name: string;
  readonly sequence: number;
  readonly leaseMs: number;
  /** When it ends: in log time, and as a date. */
  readonly dueMs: number;
  readonly wallMs: number;
}

export interface OutboxBlock {
  readonly lastNumber: number;
  readonly term: number;
  readonly leases: readonly ConsumerLease[];
  readonly messages: readonly StoredMessage[];
}

const LEASE_FIELDS = ['consumer', 'name', 'sequence', 'leaseMs', 'dueMs', 'wallMs'] as const;
const MESSAGE_FIELDS = [
  'number',
  'id',
  'name',
  'key',
  'input',
  'state',
  'index',
  'dueMs',
  'wallMs',
  'attempts',
  'failures',
  'lapses',
  'consumer',
  'error',
] as const;
const REVISED_FIELDS = ['turn', 'outcome', 'isCancelled'] as const;
const USUAL_FIELDS = [...MESSAGE_FIELDS, ...REVISED_FIELDS] as const;
const ALL_FIELDS = [...USUAL_FIELDS, 'cause'] as const;
/** The values of the fields after `MESSAGE_FIELDS`, where a row omits them. */
const DEFAULTS = [0, undefined, false, undefined] as const;

/** A block ends once its messages take this much memory. */
const BLOCK_BYTES = 512 * 1024;
/** What V8 needs for a message with its id, and for its places in the store. */
const MESSAGE_BYTES = 490;

export function sizeOfMessage({ cause, error, input, key, outcome }: StoredMessage): number {
  const bytes = MESSAGE_BYTES + (cause === undefined ? 0 : bytesOf(cause));
  return bytes + bytesOf(input) + bytesOf(key) + bytesOf(error) + bytesOf(outcome);
}

export function hasRevisedFields({ isCancelled, outcome, turn }: StoredMessage): boolean {
  return turn > 0 || outcome !== undefined || isCancelled;
}

export function* writeBlocks(all: OutboxBlock): Generator<Uint8Array, void> {
  const writer = new MsgpackWriter();
  let leases = all.leases.map((lease) => LEASE_FIELDS.map((field) => lease[field]));
  for (const block of groupBySize(all.messages, sizeOfMessage, BLOCK_BYTES)) {
    const rows = block.map((message) => fieldsOf(message).map((field) => message[field]));
    yield writer.write([all.lastNumber, all.term, leases, rows]);
    leases = [];
  }
}

/** Throws ERR_FRAME. */
export function readBlock(bytes: Uint8Array): OutboxBlock {
  const list = new MsgpackReader().read(bytes);
  const [lastNumber, term, leases, messages] = Array.isArray(list) ? list : [];
  return {
    lastNumber,
    term,
    leases: recordsOf(leases, LEASE_FIELDS),
    messages: recordsOf(Array.isArray(messages) ? messages.map(completed) : messages, ALL_FIELDS),
  };
}

function fieldsOf(message: StoredMessage): readonly (keyof StoredMessage)[] {
  if (message.cause !== undefined) return ALL_FIELDS;
  return hasRevisedFields(message) ? USUAL_FIELDS : MESSAGE_FIELDS;
}

function completed(row: unknown): unknown {
  if (!Array.isArray(row)) return row;
  const isShort = row.length === MESSAGE_FIELDS.length || row.length === USUAL_FIELDS.length;
  return isShort ? [...row, ...DEFAULTS.slice(row.length - MESSAGE_FIELDS.length)] : row;
}

function recordsOf<T>(rows: unknown, fields: readonly string[]): T[] {
  const isRow = (row: unknown) => Array.isArray(row) && row.length === fields.length;
  if (!Array.isArray(rows) || !rows.every(isRow)) {
    throw frameError('the outbox of a defined machine is malformed');
  }
  return rows.map((row) => {
    const record: Record<string, unknown> = {};
    for (const [at, field] of fields.entries()) record[field] = row[at];
    return record as T;
  });
}
