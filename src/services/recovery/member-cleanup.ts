// Removes permanently dead voters, so that they do not count towards the quorum size for ever.
import type { Cancel, Clock, Member, Membership } from '../../contracts/index.ts';
import { backgroundClock, HostEmitter } from '../../host/index.ts';
import {
  BOOLEAN,
  checkArgument,
  checkOptions,
  MAX_TIMER_MS,
  type Rules,
  TIMER_CLOCK,
  wholeNumber,
  withMethods,
} from '../../lib/check-arguments.ts';
import { chooseRemoval } from './choose-removal.ts';
import type { MembersNode } from './rejoin-member.ts';

/** The options of `MemberCleanup`. */
export interface MemberCleanupOptions {
  /** A member of the cluster. Only the leader removes others, so create one on each member. */
  readonly node: MembersNode;
  /**
   * How long a voter must have been silent, in ms, at least 10 000. A new leader counts from its
   * election. Default 600 000.
   */
  readonly afterMs?: number;
  /** The minimum number of voters to keep. Default 3. */
  readonly minVoters?: number;
  /** If true, emits `silent` but removes no voter. Default false. */
  readonly dryRun?: boolean;
  /** Default: the system clock. */
  readonly clock?: Pick<Clock, 'now' | 'after'>;
}

/** The events of `MemberCleanup`. */
export interface CleanupEvents {
  /** A voter will be removed now, or would be without `dryRun`. Emitted once for each silence. */
  silent: (event: { readonly member: Member; readonly silentMs: number }) => void;
  /** A voter was removed. */
  removed: (event: { readonly member: Member; readonly membership: Membership }) => void;
  /** The removal failed. It is tried again. */
  failed: (event: { readonly member: Member; readonly error: unknown }) => void;
}

const NODE = withMethods('members', 'removeMember', 'status');
const RULES: Rules = {
  node: NODE,
  afterMs: wholeNumber(10_000, MAX_TIMER_MS),
  minVoters: wholeNumber(1, 1000),
  dryRun: BOOLEAN,
  clock: TIMER_CLOCK,
};
const CHECK_EVERY_MS = 5000;

/**
 * Removes voters that have been silent for `afterMs`: one at a time, only while all others are
 * reachable and up to date, and only if `minVoters` remain. With the default, a cluster of three
 * never shrinks; a cluster that has grown to four with a replacement does.
 */
export class MemberCleanup extends HostEmitter<CleanupEvents> {
  readonly #options: MemberCleanupOptions;
  readonly #clock: Pick<Clock, 'after'>;
  #cancel: Cancel | undefined;
  #isRemoving = false;
  /** The commit index at the last check. Before the first check, no voter is up to date. */
  #commit = Number.POSITIVE_INFINITY;
  /** The voter of the last `silent` event. */
  #reported: string | undefined;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: MemberCleanupOptions) {
    super();
    checkOptions('MemberCleanup', options, RULES);
    checkArgument('MemberCleanup: node', options.node, NODE);
    this.#options = options;
    this.#clock = options.clock ?? backgroundClock;
  }

  /** Starts checking. It does not keep the process alive. */
  start(): void {
    this.#cancel?.();
    this.#cancel = this.#clock.after(CHECK_EVERY_MS, () => this.#check());
  }

  /** Stops checking. A removal in progress is completed. */
  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #check(): void {
    this.start();
    const { afterMs = 600_000, dryRun = false, minVoters = 3, node } = this.#options;
    const status = node.status();
    const rules = { afterMs, minVoters, commit: this.#commit };
    const { committed, effective } = node.members();
    const isSettled = committed.version === effective.version;
    const found = isSettled ? chooseRemoval(status, effective, rules) : undefined;
    this.#commit = status.commit;
    if (found === undefined) this.#reported = undefined;
    if (found === undefined || this.#isRemoving) return;
    if (this.#reported !== found.member.id) this.emit('silent', found);
    this.#reported = found.member.id;
    if (!dryRun) void this.#remove(found.member, effective.version);
  }

  async #remove(member: Member, ifVersion: number): Promise<void> {
    this.#isRemoving = true;
    try {
      const membership = await this.#options.node.removeMember(member.id, { ifVersion });
      this.emit('removed', { member, membership });
    } catch (error) {
      this.emit('failed', { member, error });
    } finally {
      this.#isRemoving = false;
    }
  }
}
