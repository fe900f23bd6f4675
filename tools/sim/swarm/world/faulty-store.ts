// A backup store in memory, which can fail, hang and forget.
import type { Readable } from 'node:stream';
import type { BackupStore } from '../../../../src/backups/index.ts';
import type { Clock } from '../../../../src/contracts/index.ts';
import { pause, whenAborted } from '../../../../src/host/index.ts';
import type { Fault } from '../plans/plan.ts';
import type { Image } from './host-disk.ts';

const REQUEST_MS = 30;

export class FaultyStore {
  readonly files: Image = new Map();
  readonly faults: Fault[] = [];

  /** Returns the store as the process with this clock reaches it. */
  clientOf(clock: Clock): BackupStore {
    const request = async <T>(signal: AbortSignal, work: () => T): Promise<T> => {
      // Such a request is never answered, as on a connection that was dropped without a reset.
      if (this.faults.includes('store-hangs')) {
        await new Promise<void>((resolve) => whenAborted(signal, () => resolve()));
      }
      await pause(clock, REQUEST_MS, signal);
      signal.throwIfAborted();
      if (this.faults.includes('store-down')) throw new Error('the store is down');
      return work();
    };
    return {
      put: async (name, content: Readable, signal) => {
        const bytes = Buffer.concat(await content.toArray());
        await request(signal, () => this.files.set(name, bytes));
      },
      list: (signal) => request(signal, () => [...this.files.keys()]),
      remove: (name, signal) => request(signal, () => this.files.delete(name)),
    };
  }
}
