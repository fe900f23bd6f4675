// The application's own parts. `coxswain serve` could load them with --machines and --resolver.
import type { StateMachine } from 'coxswain';
import { ConflictDetector, type ConflictResolver } from 'coxswain/conflicts';
import { PullStrategy, PushStrategy } from 'coxswain/sync';

/** Numbers the receipts of one site. Raft replicates it within that site only. */
class Receipts implements StateMachine<'next', number> {
  #last = 0;

  apply(): number {
    return ++this.#last;
  }

  snapshot(): Uint8Array {
    return Buffer.from(String(this.#last));
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const all: Uint8Array[] = [];
    for await (const chunk of chunks) all.push(chunk);
    this.#last = Number(Buffer.concat(all).toString());
  }
}

export const machines = { receipts: () => new Receipts() };

/** Keeps the buyers of both sites. A deletion is left to a person. */
export const resolver: ConflictResolver<string[]> = {
  name: 'all-buyers',
  deterministic: true,
  resolve({ source, target }) {
    if (source.content === undefined || target.content === undefined)
      return { type: 'deferred', reason: 'a deletion' };
    return { type: 'merged', value: [...new Set([...source.content, ...target.content])].sort() };
  },
};

/** A deletion from another site is a conflict, even if that site has seen the latest version. */
export const detector = new ConflictDetector({
  forbids: (local, remote, order) => order === 'ahead' && remote.deleted && !local.deleted,
});

export const strategies = [new PushStrategy({ batchSize: 100 }), new PullStrategy()];
