// The short form of the usual write, from machine version 8 on:
//
//   [namespace, key, content, content type, author]
//
// The content type is 0 for JSON, and the last two may be missing. A list has no field names to
// store, decode and check. The content always fits into a row, which copies it, so it may be a view
// of the log. So may the writes of a batch, whose short form from version 10 on is:
//
//   [writes, namespace, content type, author]
import type { Shorten } from '../../machines/abilities/index.ts';
import { isValidWrite, SYNC_NAMESPACE } from './check-command.ts';
import type { Write, WriteCommand } from './commands.ts';
import type { WriteBatch } from './write-batch.ts';

/** Results must be equal on every member, so neither this limit nor this message may change. */
const MAX_CONTENT_BYTES = 4096;
export const INVALID_SHORT_WRITE =
  'a list is [namespace, key, content, contentType, by], with a short content';
const JSON_TYPE = 'application/json';

/** A host that has replaced `apply` to observe commands knows only their long form. */
export function shortCommandsOf(machine: object): Shorten {
  const isUnchanged = () => !Object.hasOwn(machine, 'apply');
  const shorten = (command: unknown) => {
    if ((command as WriteBatch | undefined)?.type === 'batch')
      return shortenBatch(command as WriteBatch);
    return isUnchanged() ? shortenWrite(command) : undefined;
  };
  return Object.assign(shorten, { takesBatches: isUnchanged });
}

function shortenBatch(batch: WriteBatch): readonly unknown[] | undefined {
  const { by, contentType, namespace, type: _, writes, ...others } = batch;
  const isShort = writes instanceof Uint8Array && Object.keys(others).length === 0;
  return isShort ? [writes, namespace, contentType, by] : undefined;
}

/** Returns undefined unless the list is the short form of a batch. */
export function expandBatch(list: readonly unknown[]): WriteBatch | undefined {
  if (!(list[0] instanceof Uint8Array) || list.length !== 4) return undefined;
  const [writes, namespace, contentType, by] = list;
  return { type: 'batch', writes, namespace, contentType, by } as WriteBatch;
}

/** Undefined for any command but a valid write of one short content, without options. */
export function shortenWrite(given: unknown): readonly unknown[] | undefined {
  const command = given as WriteCommand | undefined;
  if (command?.type !== 'write' || !Array.isArray(command.writes)) return undefined;
  const { by, writes } = command;
  const write: Write | undefined = writes.length === 1 ? writes[0] : undefined;
  if (!isPlain(command) || !isPlain(write) || !isShort(write, by)) return undefined;
  for (const field in command) {
    if (field !== 'type' && field !== 'writes' && field !== 'by') return undefined;
  }
  for (const field in write) {
    const isName = field === 'namespace' || field === 'key';
    if (!isName && field !== 'content' && field !== 'contentType') return undefined;
  }
  const { content, contentType, key, namespace } = write;
  const type = contentType === JSON_TYPE ? 0 : contentType;
  return by === undefined ? [namespace, key, content, type] : [namespace, key, content, type, by];
}

/** Returns a valid command, or undefined if the list is not a valid short write. */
export function expandWrite(list: readonly unknown[]): WriteCommand | undefined {
  const contentType = list[3] === 0 ? JSON_TYPE : list[3];
  const write = { namespace: list[0], key: list[1], content: list[2], contentType } as Write;
  const by = list[4] as string | undefined;
  if (list.length > 5 || !isShort(write, by)) return undefined;
  return { type: 'write', writes: [write], by } as WriteCommand;
}

function isShort(write: Write, by: string | undefined): boolean {
  const { content, namespace } = write;
  const fitsRow = content instanceof Uint8Array && content.length <= MAX_CONTENT_BYTES;
  return fitsRow && namespace !== SYNC_NAMESPACE && isValidWrite(write, by);
}

/** The codec refuses instances of classes, and must go on doing so. */
function isPlain<T>(value: T | undefined): value is T {
  return typeof value === 'object' && value !== null && value.constructor === Object;
}
