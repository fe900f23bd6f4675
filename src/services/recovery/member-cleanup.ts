// Removes voters that are gone for good, so that they do not count against the majority for ever.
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

export interface MemberCleanupOptions {
  /** A member of the cluster. Only the leader removes others, so create one on each member. */
  readonly node: MembersNode;
  /**
   * How long a voter must have been silent, in ms, at least 10 000. A new leader counts from the
   * beginning of its leadership. Default 600 000.
   */
  readonly afterMs?: number;
  /** The fewest voters that stay. Default 3. */
  readonly minVoters?: number;
  /** True: emits `silent` and removes nobody. Default false. */
  readonly dryRun?: boolean;
  /** Default: the system clock. */
  readonly clock?: Pick<Clock, 'now' | 'after'>;
}

export interface CleanupEvents {
  /** A voter will be removed now, or would be without `dryRun`. Emitted once for each silence. */
  silent: (event: { readonly member: Member; readonly silentMs: number }) => void;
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
const LOOK_EVERY_MS = 5000;

/**
 * Removes voters that have been silent for `afterMs`: one at a time, only while all others are
 * present and up to date, and only if `minVoters` stay. With the default, a cluster of three never
 * loses a member by this; one of four, to which a replacement was added, does.
 */
export class MemberCleanup extends HostEmitter<CleanupEvents> {
  readonly #options: MemberCleanupOptions;
  readonly #clock: Pick<Clock, 'after'>;
  #cancel: Cancel | undefined;
  #isRemoving = false;
  /** What was committed at the last look. Before the first one, nobody is up to date. */
  #commit = Number.POSITIVE_INFINITY;
  /** The voter of the last event `silent`. */
  #told: string | undefined;

  /** Throws ERR_INVALID_OPTION. */
  constructor(options: MemberCleanupOptions) {
    super();
    checkOptions('MemberCleanup', options, RULES);
    checkArgument('MemberCleanup: node', options.node, NODE);
    this.#options = options;
    this.#clock = options.clock ?? backgroundClock;
  }

  /** Begins to look. It does not keep the process alive. */
  start(): void {
    this.#cancel?.();
    this.#cancel = this.#clock.after(LOOK_EVERY_MS, () => this.#look());
  }

  /** A removal that has begun is completed. */
  stop(): void {
    this.#cancel?.();
    this.#cancel = undefined;
  }

  #look(): void {
    this.start();
    const { afterMs = 600_000, dryRun = false, minVoters = 3, node } = this.#options;
    const status = node.status();
    const rules = { afterMs, minVoters, commit: this.#commit };
    const { committed, effective } = node.members();
    const isSettled = committed.version === effective.version;
    const found = isSettled ? chooseRemoval(status, effective, rules) : undefined;
    this.#commit = status.commit;
    if (found === undefined) this.#told = undefined;
    if (found === undefined || this.#isRemoving) return;
    if (this.#told !== found.member.id) this.emit('silent', found);
    this.#told = found.member.id;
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
