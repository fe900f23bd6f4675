// Bugs after which a cluster looks healthy, but some of its work never goes on.
import { forProfile, fromRows, type Mutant } from '../mutant.ts';

export const RESUMPTION: readonly Mutant[] = [
  ...forProfile(
    'short',
    fromRows('docs/guide/locks.md', [
      [
        'dead-holder-keeps-its-lock',
        'no lease expires, so the lock of a process that has crashed is never granted again',
        'src/kv/state/leases.ts',
        'if (lease.expiresMs <= nowMs) due.push(lease);',
        'if (lease.expiresMs <= nowMs) continue;',
      ],
    ]),
  ),
];
