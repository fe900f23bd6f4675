// Bugs in releases that can be taken back: a held version, and a machine that leaves.
import { forProfile, fromRows, type Mutant } from '../mutant.ts';

const HOSTING = 'src/machines/hosting';

export const ROLLBACKS: readonly Mutant[] = forProfile(
  'rollbacks',
  fromRows('docs/guide/production.md', [
    [
      'held-version-is-offered',
      'a member agrees to a version that it should hold',
      `${HOSTING}/core/member-release.ts`,
      'if (!this.hold.isOn) return this.wanted;',
      'if (this.hold.isCaughtUp) return this.wanted;',
    ],
    [
      'removed-machine-returns',
      'an older build starts a removed machine again, as an empty one',
      `${HOSTING}/core/cluster-machine.ts`,
      '[...this.removed, name]',
      'this.removed',
    ],
  ]),
);
