// Limits the heap that messages from other sites use while they are decoded and handled. A message
// of a few dozen bytes can expand a million times, by compression, shared prefixes and nesting. A
// fixed limit would either refuse the largest real transactions or fail to protect a small process,
// so the limit is proportional to the heap size.
import { getHeapStatistics } from 'node:v8';
import { CoxswainError } from '../../errors.ts';
import type { ChargeMemory } from '../../versions/index.ts';

const MIB = 1024 * 1024;
/** The site's own keys need the heap too, and so does the work on a decoded batch. */
const HEAP_SHARE = 1 / 5;
const MIN_BYTES = 32 * MIB;

export class MemoryBudget {
  readonly #maxBytes: number;
  #usedBytes = 0;

  constructor(maxBytes: number = shareOfHeap()) {
    this.#maxBytes = maxBytes;
  }

  /**
   * Runs the work for one message, and frees what it has charged when it ends. `charge` throws
   * ERR_COMMAND_TOO_LARGE if this message alone is over the limit, and a retryable ERR_QUEUE_FULL
   * if all messages together are.
   */
  async run<T>(work: (charge: ChargeMemory) => Promise<T>): Promise<T> {
    const chargeAlone = this.alone();
    let own = 0;
    try {
      return await work((bytes) => {
        chargeAlone(bytes);
        own += bytes;
        this.#usedBytes += bytes;
        if (this.#usedBytes > this.#maxBytes) throw busy();
      });
    } finally {
      this.#usedBytes -= own;
    }
  }

  /** Limits one message independently of all others. Used for responses to this site's requests. */
  alone(): ChargeMemory {
    let own = 0;
    return (bytes) => {
      own += bytes;
      if (own > this.#maxBytes) throw tooLarge(this.#maxBytes);
    };
  }
}

function shareOfHeap(): number {
  return Math.max(MIN_BYTES, Math.floor(getHeapStatistics().heap_size_limit * HEAP_SHARE));
}

function tooLarge(maxBytes: number): CoxswainError {
  const message =
    `a message expands to more than ${Math.floor(maxBytes / MIB)} MiB, a fifth of its receiver's ` +
    'heap; if it is one real transaction, raise --max-old-space-size there';
  return new CoxswainError('ERR_COMMAND_TOO_LARGE', message);
}

function busy(): CoxswainError {
  const message = 'the requests in progress here have used up their memory budget';
  return new CoxswainError('ERR_QUEUE_FULL', message, { retryable: true, retryAfterMs: 1000 });
}
