// Names the members for which a new version of the state machine waits, in the health of a member
// and in the leader's log.
import type { Logger } from '../../contracts/index.ts';
import type { WaitingVersion } from '../../machines/abilities/index.ts';
import type { RaftState } from '../../raft/index.ts';
import type { Upgrades } from './upgrades.ts';

export interface WaitingVersionsParts {
  readonly state: Pick<RaftState, 'now' | 'role'>;
  readonly options: {
    readonly cluster: string;
    readonly logger: Logger;
    readonly stateMachine: { readonly guard?: unknown };
  };
  readonly upgrades: Pick<Upgrades, 'blockage'>;
}

/** The members of a new cluster may start one by one, so a missing one is not logged at once. */
const DOWN_PATIENCE_MS = 60_000;

export class WaitingVersions {
  readonly #parts: WaitingVersionsParts;
  /** Only the machine of `openCluster` has a guard. Its version is that of the keys. */
  readonly #machine: string;
  /** Since when this leader has seen a version wait. */
  #sinceMs: number | undefined;
  #warned = '';

  constructor(parts: WaitingVersionsParts) {
    const { cluster, stateMachine } = parts.options;
    this.#parts = parts;
    this.#machine = stateMachine.guard === undefined ? cluster : 'keys';
  }

  list(): readonly WaitingVersion[] {
    const { blockage } = this.#parts.upgrades;
    if (blockage === undefined) return [];
    return [{ machine: this.#machine, version: blockage.version, lacking: blockage.lacking }];
  }

  /** A leader warns again only when the version or the members have changed. */
  warn(): void {
    const { options, state, upgrades } = this.#parts;
    const blockage = state.role === 'leader' ? upgrades.blockage : undefined;
    this.#sinceMs = blockage && (this.#sinceMs ?? state.now);
    if (blockage === undefined || this.#sinceMs === undefined) return;
    const { isOnlyDown, lacking: members, version } = blockage;
    if (isOnlyDown && state.now < this.#sinceMs + DOWN_PATIENCE_MS) return;
    const what = options.stateMachine.guard === undefined ? 'state machine' : 'keys';
    const message =
      `version ${version} of the ${what} waits for ${members.join(', ')}. ` +
      'Start each member with the new build, or remove it from the cluster';
    if (message === this.#warned) return;
    this.#warned = message;
    options.logger.warn({ machine: this.#machine, version, members }, message);
  }
}
