// Bugs in transactions on keys.
import type { Mutant } from '../mutant.ts';

const READS = 'src/cluster/keys/transactions/snapshot-reads.ts';

export const TRANSACTIONS: readonly Mutant[] = [
  {
    name: 'missing-key-is-not-checked',
    bug: 'a transaction commits although a key that it found missing has been created since',
    source: 'docs/guide/kv.md',
    edits: [
      { file: READS, find: 'this.conditions.push(', replace: 'if (version) this.conditions.push(' },
    ],
  },
  {
    name: 'transaction-reads-the-present',
    bug: 'the later reads of a transaction see writes that its first read has not seen',
    source: 'docs/guide/kv.md',
    edits: [{ file: READS, find: '{ ...query, revision }', replace: 'query' }],
  },
  {
    name: 'winner-ignores-the-contention-lock',
    bug: 'the process of the leader never gives way, so the transactions of the others starve',
    source: 'docs/guide/kv.md',
    edits: [
      {
        file: 'src/cluster/keys/transactions/contention-lock.ts',
        find: 'about?.includes(quoted(key)) === true',
        replace: 'about === key',
      },
    ],
  },
];
