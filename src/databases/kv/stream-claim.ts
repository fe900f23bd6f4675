// Fences the writers of a stream. A new writer claims the stream with its fencing token. Each
// transaction requires that its writer's claim is unchanged, so those of earlier writers fail.
import { CoxswainError } from '../../errors.ts';
import { type KeyCondition, type KvProposer, proposeWrites, type Write } from '../../kv/index.ts';
import type { StreamNotes } from './stream-metadata.ts';

interface Claim {
  readonly stream: string;
  readonly fence: number;
}

const NAME = 'claim';
/** The author of all writes, for the history. */
export const AUTHOR = 'syncTables';

export class StreamClaim {
  readonly fence: number;
  readonly #notes: StreamNotes;
  readonly #revision: number;

  /** Rejects with ERR_FENCED if the stream was claimed with a larger token. */
  static async make(
    proposer: KvProposer,
    notes: StreamNotes,
    { takeOver, token }: { readonly token: number | undefined; readonly takeOver: boolean },
    signal: AbortSignal,
  ): Promise<StreamClaim> {
    for (;;) {
      const { revision, value } = await notes.read<Claim>(NAME, signal);
      const stored = value?.fence ?? 0;
      const fence = token ?? stored + 1;
      if (fence < stored && !takeOver) throw fenced(notes, stored, fence);
      const writes = [notes.write(NAME, { stream: notes.stream, fence } satisfies Claim)];
      const conditions = [notes.isAt(NAME, revision)];
      try {
        const command = { writes, conditions, by: AUTHOR };
        const written = await proposeWrites(proposer, command, { signal });
        return new StreamClaim(notes, fence, written.revision);
      } catch (error) {
        // Another process has claimed the stream at the same time. The larger token wins.
        if (!(error instanceof CoxswainError) || error.code !== 'ERR_CONDITION') throw error;
      }
    }
  }

  private constructor(notes: StreamNotes, fence: number, revision: number) {
    this.#notes = notes;
    this.fence = fence;
    this.#revision = revision;
  }

  get condition(): KeyCondition {
    return this.#notes.isAt(NAME, this.#revision);
  }

  /** The write that releases the claim. */
  get removal(): Write {
    return this.#notes.remove(NAME);
  }

  /** Rejects if another process has claimed the stream since. */
  async confirm(signal: AbortSignal): Promise<void> {
    const { revision, value } = await this.#notes.read<Claim>(NAME, signal);
    if (revision === this.#revision) return;
    const isFenced = value !== undefined && value.fence !== this.fence;
    throw isFenced ? fenced(this.#notes, value.fence, this.fence) : moved(this.#notes);
  }
}

function fenced({ stream }: StreamNotes, stored: number, token: number): CoxswainError {
  const message =
    `keys: stream ${stream} was claimed with the token ${stored}, and this process has the token ` +
    `${token}. If the keys have moved to a new cluster, pass takeOver: true to KvSink once`;
  return new CoxswainError('ERR_FENCED', message);
}

/** An earlier transaction was applied but its response was lost, or a key was deleted by hand. */
export function moved({ stream }: StreamNotes, cause?: unknown): CoxswainError {
  const message = `keys: the cursor of ${stream}, or a key, was changed meanwhile`;
  return new CoxswainError('ERR_DATABASE', message, { retryable: true, cause });
}
