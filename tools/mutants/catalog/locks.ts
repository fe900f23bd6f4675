// Bugs in locks: who gets one, and for how long its holder believes in it.
import type { Mutant } from '../mutant.ts';

export const LOCKS: readonly Mutant[] = [
  {
    name: 'lock-goes-to-an-ended-lease',
    bug: 'a lock that was released goes to a waiter whose own lease has ended while it waited',
    source: 'etcd#9921',
    edits: [
      {
        file: 'src/kv/machine/kv-machine.ts',
        find: '(leases.get(lease)?.expiresMs ?? 0) <= timeMs',
        replace: 'leases.get(lease) === undefined',
      },
    ],
  },
  {
    name: 'holder-believes-for-too-long',
    bug: 'a holder that is cut off goes on after somebody else has got its lock',
    source: 'etcd#10811',
    edits: [
      {
        file: 'src/services/locks/lease-time.ts',
        find: 'ttlMs * (1 - MAX_DRIFT) - passedMs',
        replace: 'ttlMs * 1.5 - passedMs',
      },
    ],
  },
  {
    name: 'lock-is-over-when-it-is-given-out',
    bug: 'whoever waited for a lock is given it although its time is over already',
    source: 'node-redlock#296',
    edits: [
      {
        file: 'src/services/locks/claims.ts',
        find: 'token !== undefined && holding.remainingMs() > 0',
        replace: 'token !== undefined',
      },
      {
        file: 'src/services/locks/acquirer.ts',
        find: 'if (all.every(({ holding }) => holding.remainingMs() > 0)) return all;',
        replace: 'if (all.length >= 0) return all;',
      },
    ],
  },
];
