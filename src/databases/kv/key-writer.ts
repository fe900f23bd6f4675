// Writes keys together with the cursor of their stream, in as few transactions as possible.
import { CoxswainError } from '../../errors.ts';
import { type KvProposer, proposeWrites, type Write } from '../../kv/index.ts';
import type { PlannedWrite } from './plan-writes.ts';
import type { RefusedRows } from './refused-rows.ts';
import { AUTHOR, moved, type StreamClaim } from './stream-claim.ts';
import type { StreamMetadata } from './stream-metadata.ts';

export interface StreamCursor {
  readonly cursor?: string | undefined;
  readonly progress?: string | undefined;
  /** A fingerprint of each table's map, by the name of the table. */
  readonly layouts: Readonly<Record<string, string>>;
}

/** A write, and the row that it is for. */
export interface RowWrite {
  readonly write: Write;
  readonly planned?: PlannedWrite;
}

export interface KeyWriterParts {
  readonly proposer: KvProposer;
  readonly metadata: StreamMetadata;
  readonly claim: StreamClaim;
  readonly refused: RefusedRows;
}

/** The limit is 1024 writes, and the cursor is one of them. */
export const MAX_WRITES = 1000;
/** Half of what a command may take by default. */
const PART_BYTES = 512 * 1024;
export const CURSOR = 'cursor';

export class KeyWriter {
  readonly #parts: KeyWriterParts;
  #cursor: StreamCursor;
  /** The revision at which the cursor was written. */
  #revision: number;
  #partBytes = PART_BYTES;

  constructor(parts: KeyWriterParts, cursor: StreamCursor, revision: number) {
    this.#parts = parts;
    this.#cursor = cursor;
    this.#revision = revision;
  }

  get cursor(): StreamCursor {
    return this.#cursor;
  }

  /**
   * Only the last transaction moves the cursor to `next`. After a crash before that one, the same
   * changes are delivered again.
   */
  async write(writes: readonly RowWrite[], next: StreamCursor, signal: AbortSignal): Promise<void> {
    let rest = writes;
    for (let isDone = false; !isDone;) {
      const part = rest.slice(0, this.#countFitting(rest));
      isDone = part.length === rest.length;
      try {
        await this.#commit(part, isDone ? next : this.#cursor, signal);
        rest = rest.slice(part.length);
      } catch (error) {
        const isTooLarge = error instanceof CoxswainError && error.code === 'ERR_COMMAND_TOO_LARGE';
        if (!isTooLarge) throw error;
        rest = [...this.#shrink(part, error), ...rest.slice(part.length)];
        isDone = false;
      }
    }
  }

  async #commit(
    part: readonly RowWrite[],
    cursor: StreamCursor,
    signal: AbortSignal,
  ): Promise<void> {
    const { claim, metadata, proposer } = this.#parts;
    const writes = [...part.map(({ write }) => write), metadata.write(CURSOR, cursor)];
    const conditions = [claim.condition, metadata.isAt(CURSOR, this.#revision)];
    try {
      const command = { writes, conditions, by: AUTHOR };
      const { revision } = await proposeWrites(proposer, command, { signal });
      this.#revision = revision;
      this.#cursor = cursor;
    } catch (error) {
      const isRefused = error instanceof CoxswainError && error.code === 'ERR_CONDITION';
      throw isRefused ? moved(metadata, error) : error;
    }
  }

  /** Returns a replacement for writes that are too large for one command. */
  #shrink(part: readonly RowWrite[], error: CoxswainError): readonly RowWrite[] {
    if (part.length > 1) {
      this.#partBytes = Math.floor(bytesOf(part) / 2);
      return part;
    }
    const row = part[0]?.planned?.row;
    if (row === undefined) throw error;
    const { code, message } = error;
    const refusal = { ...row, code, message: `${row.table}: ${message}` };
    return this.#parts.refused.update([], [refusal]).map((write) => ({ write }));
  }

  #countFitting(writes: readonly RowWrite[]): number {
    let bytes = 0;
    const end = writes.findIndex((each, at) => {
      bytes += bytesOf([each]);
      return at === MAX_WRITES || (at > 0 && bytes > this.#partBytes);
    });
    return end === -1 ? writes.length : end;
  }
}

function bytesOf(writes: readonly RowWrite[]): number {
  return writes.reduce(
    (sum, { write }) => sum + write.key.length + (write.content?.length ?? 0),
    0,
  );
}
