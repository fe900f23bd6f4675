// Sends chunks of snapshots. For each follower the chunks are read from the store one after
// another. They use the transport's `bulk` lane, so that they delay nothing else.
import type { MemberId, SnapshotStore, Transport } from '../../contracts/index.ts';
import { isDamage } from '../../errors.ts';
import type { FrameCodec } from '../../formats/index.ts';
import { storeError } from '../../host/index.ts';
import type { RaftState, SnapshotChunk } from '../../raft/index.ts';
import type { DamageRepair } from '../log/damage-repair.ts';
import type { Snapshotter } from '../machine/snapshotter.ts';
import { SnapshotReader } from './snapshot-reader.ts';

export interface ChunkSenderParts {
  readonly state: RaftState;
  readonly transport: Pick<Transport, 'send'>;
  readonly codec: Pick<FrameCodec, 'encodeChunk'>;
  readonly store: SnapshotStore;
  readonly snapshotter: Pick<Snapshotter, 'headerOf'>;
  readonly repair: Pick<DamageRepair, 'snapshotIsDamaged'>;
  /** Stops this member. */
  readonly failed: (cause: unknown) => void;
}

export class ChunkSender {
  readonly #parts: ChunkSenderParts;
  /** Chunks that wait, by follower. The core limits their number. */
  readonly #queues = new Map<MemberId, SnapshotChunk[]>();

  constructor(parts: ChunkSenderParts) {
    this.#parts = parts;
  }

  send(to: MemberId, chunk: SnapshotChunk): void {
    const queue = this.#queues.get(to);
    if (queue !== undefined) {
      queue.push(chunk);
      return;
    }
    const begun = [chunk];
    this.#queues.set(to, begun);
    this.#drain(to, begun).catch(this.#parts.failed);
  }

  async #drain(to: MemberId, queue: SnapshotChunk[]): Promise<void> {
    const reader = new SnapshotReader(this.#parts.store);
    try {
      for (let chunk = queue[0]; chunk !== undefined; chunk = queue[0]) {
        await this.#sendOne(reader, to, chunk);
        queue.shift();
      }
    } finally {
      this.#queues.delete(to);
      await reader.close();
    }
  }

  async #sendOne(reader: SnapshotReader, to: MemberId, chunk: SnapshotChunk): Promise<void> {
    const { from, head, until } = chunk;
    let bytes: Uint8Array = new Uint8Array(0);
    try {
      if (!this.#isWanted(to, chunk)) return;
      if (until > from) bytes = await reader.read(head.id, from, until);
    } catch (cause) {
      // The snapshot may have been replaced meanwhile, and removed from the store.
      if (!this.#isWanted(to, chunk)) return;
      if (!isDamage(cause)) throw storeError('read a snapshot', cause);
      return this.#parts.repair.snapshotIsDamaged(head.id, cause.message);
    }
    const { codec, snapshotter, transport } = this.#parts;
    const header = snapshotter.headerOf(head.id);
    if (header === undefined || !this.#isWanted(to, chunk)) return;
    if (bytes.length !== until - from) {
      const message = `snapshot ${head.id} has no bytes [${from}, ${until})`;
      throw storeError('read a snapshot', new Error(message));
    }
    const frame = codec.encodeChunk(chunk, header);
    transport.send(to, bytes.length === 0 ? [frame] : [frame, bytes], 'bulk');
  }

  #isWanted(to: MemberId, chunk: SnapshotChunk): boolean {
    const { state } = this.#parts;
    if (state.role !== 'leader' || state.term !== chunk.term) return false;
    const progress = state.leading?.progress.get(to);
    return progress?.stream === chunk.stream && progress.sending?.head.id === chunk.head.id;
  }
}
