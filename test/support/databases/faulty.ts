// A database whose connections break now and then: before a statement, or after it, when nobody
// can tell whether it took effect. Each break is like a crash: nothing is kept in memory after it.
import type { SqlDatabase } from 'coxswain/databases';
import { seededRandom } from '../seed.ts';

export interface Faults {
  /** How many connections have broken. */
  count: number;
  /** How often a statement fails, from 0 to 1. */
  rate: number;
  /** After so many more statements, all fail. Default: never. */
  left?: number;
}

export function withFaults(database: SqlDatabase, faults: Faults): SqlDatabase {
  const random = seededRandom();
  const mayFail = () => {
    if (faults.left !== undefined) faults.left--;
    if (random() >= faults.rate && (faults.left ?? 1) > 0) return;
    faults.count++;
    throw new Error('the connection broke');
  };
  return {
    label: database.label,
    connect: async () => {
      const connection = await database.connect();
      const { copy } = connection;
      const run = async <Result>(work: () => Promise<Result>) => {
        mayFail();
        const result = await work();
        mayFail();
        return result;
      };
      return {
        copy: copy && {
          read: (...args) => run(() => copy.read(...args)),
          write: (...args) => run(() => copy.write(...args)),
        },
        query: (...args) => run(() => connection.query(...args)),
        release: (error) => connection.release(error),
      };
    },
  };
}
