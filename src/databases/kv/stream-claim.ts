// Fences the writers of a stream. A new writer claims the stream with its fencing token. Each
// transaction requires that its writer's claim is unchanged, so those of earlier writers fail.
import { CoxswainError } from '../../errors.ts';
import { type KeyCondition, type KvProposer, proposeWrites, type Write } from '../../kv/index.ts';
import type { StreamMetadata } from './stream-metadata.ts';

interface StoredClaim {
  readonly stream: string;
  readonly fence: number;
}

const NAME = 'claim';
/** The author of all writes, for the history. */
export const AUTHOR = 'syncTables';

export class StreamClaim {
  readonly fence: number;
  readonly #metadata: StreamMetadata;
  readonly #revision: number;

  /** Rejects with ERR_FENCED if the stream was claimed with a larger token. */
  static async make(
    proposer: KvProposer,
    metadata: StreamMetadata,
    { takeOver, token }: { readonly token: number | undefined; readonly takeOver: boolean },
    signal: AbortSignal,
  ): Promise<StreamClaim> {
    for (;;) {
      const { revision, value } = await metadata.read<StoredClaim>(NAME, signal);
      const stored = value?.fence ?? 0;
      const fence = token ?? stored + 1;
      if (fence < stored && !takeOver) throw fenced(metadata, stored, fence);
      const writes = [
        metadata.write(NAME, { stream: metadata.stream, fence } satisfies StoredClaim),
      ];
      const conditions = [metadata.isAt(NAME, revision)];
      try {
        const command = { writes, conditions, by: AUTHOR };
        const written = await proposeWrites(proposer, command, { signal });
        return new StreamClaim(metadata, fence, written.revision);
      } catch (error) {
        // Another process has claimed the stream at the same time. The larger token wins.
        if (!(error instanceof CoxswainError) || error.code !== 'ERR_CONDITION') throw error;
      }
    }
  }

  private constructor(metadata: StreamMetadata, fence: number, revision: number) {
    this.#metadata = metadata;
    this.fence = fence;
    this.#revision = revision;
  }

  get condition(): KeyCondition {
    return this.#metadata.isAt(NAME, this.#revision);
  }

  /** The write that releases the claim. */
  get removal(): Write {
    return this.#metadata.remove(NAME);
  }

  /** Rejects if another process has claimed the stream since. */
  async confirm(signal: AbortSignal): Promise<void> {
    const { revision, value } = await this.#metadata.read<StoredClaim>(NAME, signal);
    if (revision === this.#revision) return;
    const isFenced = value !== undefined && value.fence !== this.fence;
    throw isFenced ? fenced(this.#metadata, value.fence, this.fence) : moved(this.#metadata);
  }
}

function fenced({ stream }: StreamMetadata, stored: number, token: number): CoxswainError {
  const message =
    `keys: stream ${stream} was claimed with the token ${stored}, and this process has the token ` +
    `${token}. If the keys have moved to a new cluster, pass takeOver: true to KvSink once`;
  return new CoxswainError('ERR_FENCED', message);
}

/** An earlier transaction was applied but its response was lost, or a key was deleted by hand. */
export function moved({ stream }: StreamMetadata, cause?: unknown): CoxswainError {
  const message = `keys: the cursor of ${stream}, or a key, was changed meanwhile`;
  return new CoxswainError('ERR_DATABASE', message, { retryable: true, cause });
}
