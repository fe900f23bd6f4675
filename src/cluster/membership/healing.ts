// Replaces a damaged store with an empty one, which the other members then fill.
//
// A damaged store may have lost entries that it has acknowledged, so its member must not vote. But
// it may also have the last copy of some data. So the process runs no node and changes nothing. It
// announces the damage, and waits until a leader has committed its removal, which proves that a
// majority has all committed entries without it. `rules/growth.ts` decides that on the leader.
import { CoxswainError, isDamage } from '../../errors.ts';
import { Wakeup } from '../../host/index.ts';
import { type Announcement, isAsListed } from '../rules/index.ts';
import { AnnouncingTransport } from './announcing-transport.ts';
import { identityWithoutStore } from './discovery.ts';
import { ANNOUNCEMENT_POLLS } from './member-list.ts';
import type { ListedNode } from './reconciler.ts';
import { type StartedMember, type StartOptions, startMember } from './start-member.ts';

export interface Healing {
  /** The instance ID of the cluster that the damaged store belongs to, if a file still says it. */
  readonly birth: string | undefined;
  /** Moves the store out of the way, and resolves with its new path. */
  setAside(): Promise<string>;
}

/** With fewer members, the others are no majority. */
const MIN_MEMBERS = 3;
const LONGEST_PAUSE_MS = 600_000;

/** Like `startMember`, but if the store is damaged, its node follows once that is replaced. */
export async function startOrHeal<N extends ListedNode>(
  options: StartOptions<N>,
  healing: Healing | undefined,
): Promise<StartedMember<N>> {
  if (healing === undefined || options.listed.length < MIN_MEMBERS) return startMember(options);
  try {
    return await startMember({ ...options, verifiesSnapshot: true });
  } catch (error) {
    if (!isDamage(error)) throw error;
    const removal = new RemovalWait(options, healing, error);
    await removal.open();
    let empty: StartedMember<N> | undefined;
    const node = removal.wait().then(async (isRemoved) => {
      if (!isRemoved) return undefined;
      const path = await healing.setAside();
      const text = `the damaged data was moved to ${path}, and this member joins the cluster again`;
      options.logger.warn({ path }, `${text}. Delete that directory once this member is ready`);
      empty = await startMember(options);
      return empty.node;
    });
    const explain = () => empty?.discovery?.explain() ?? removal.explain();
    return { node, hadData: false, discovery: { explain } };
  }
}

class RemovalWait {
  readonly #options: StartOptions<ListedNode>;
  readonly #damage: CoxswainError;
  readonly #transport: AnnouncingTransport;
  readonly #wakeup: Wakeup;
  readonly #instanceId: string | undefined;
  /** The senders of frames since the last poll. The leader is among them, even if not listed. */
  readonly #callers = new Set<string>();

  constructor(options: StartOptions<ListedNode>, { birth }: Healing, damage: CoxswainError) {
    const { clock, createTransport, listed, pollMs, self } = options;
    // Without founders, no empty member of any release bootstraps a cluster with this one.
    const state = { phase: 'empty', founders: [], isJoiner: false, isDamaged: true } as const;
    this.#options = options;
    this.#damage = damage;
    this.#instanceId = birth;
    this.#wakeup = new Wakeup(clock);
    this.#transport = new AnnouncingTransport({
      transport: createTransport(),
      clock,
      listed,
      pollMs,
      birth: () => birth,
      announce: () => ({ ...state, address: self.address, birth }),
      changed: this.#wakeup.wake,
    });
  }

  async open(): Promise<void> {
    const { logger, name, self } = this.#options;
    await this.#transport.open(identityWithoutStore(name, self), (from) => this.#callers.add(from));
    this.#transport.callListed('discovery', true);
    const text = 'the data directory is damaged, so this member gets its data from the others';
    logger.error({ problem: this.#problem }, text);
  }

  /** Resolves with false when the signal aborts. Rejects if no majority is left undamaged. */
  async wait(): Promise<boolean> {
    const { clock, listed, logger, pollMs, replaceAfterMs, self, signal } = this.#options;
    const patientUntilMs = clock.now() + (ANNOUNCEMENT_POLLS * pollMs) / 2;
    let pauseMs = 2 * replaceAfterMs;
    let warnAtMs = clock.now() + pauseMs;
    try {
      for (; !signal.aborted; await this.#wakeup.pause(pollMs, signal)) {
        const ids = listed.map(({ id }) => id);
        for (const id of new Set([...ids, ...this.#callers])) {
          if (id !== self.id) this.#transport.ask(id);
        }
        this.#callers.clear();
        const heard = this.#heard();
        if (heard.some(([, { isRemoved }]) => isRemoved)) return true;
        const damaged = [self.id, ...heard.flatMap(([id, { isDamaged }]) => (isDamaged ? id : []))];
        // The cluster may have other voters than this list, which only a sound member can tell.
        const voters = heard.flatMap(([, { founders, store }]) => (store ? founders : []));
        const all = new Set(voters.length > 0 ? voters : ids);
        const lost = damaged.filter((id) => all.has(id));
        const hasHeardAll = heard.length + 1 >= ids.length || clock.now() >= patientUntilMs;
        if (2 * lost.length >= all.size && hasHeardAll) throw this.#noMajority(damaged);
        if (clock.now() < warnAtMs) continue;
        pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS);
        warnAtMs = clock.now() + pauseMs;
        logger.error({}, this.explain());
      }
      return false;
    } finally {
      await this.#transport.close();
    }
  }

  explain(): string {
    const [other] = this.#transport.inTwinClusters();
    const obstacle =
      this.#transport.refusal ??
      (other && `${other} is in another cluster of the same name, which was created again`) ??
      'Start the other members. If a majority of the members is lost, stop all members, and run ' +
        '`coxswain log recover` with all their data directories';
    return (
      `the data directory is damaged (${this.#problem}). This member changes nothing there until ` +
      `a leader has removed it from the cluster. ${obstacle}`
    );
  }

  /** The advice behind the first sentence is for a member that cannot heal. */
  get #problem(): string {
    return this.#damage.message.split('. ')[0] as string;
  }

  /** The latest announcements of the listed processes, and of others in the same cluster. */
  #heard(): readonly (readonly [id: string, said: Announcement])[] {
    const { listed, pollMs } = this.#options;
    const heard = [...this.#transport.heard(ANNOUNCEMENT_POLLS * pollMs)];
    const asListed = heard.filter(([id, said]) => isAsListed(listed, id, said));
    const ours =
      this.#instanceId ?? asListed.find(([, { birth }]) => birth !== undefined)?.[1].birth;
    return heard.filter((each) => asListed.includes(each) || (ours && each[1].birth === ours));
  }

  #noMajority(damaged: readonly string[]): CoxswainError {
    const message =
      `${this.#problem}. The data directories of ${damaged.toSorted().join(', ')} are damaged, ` +
      'so no majority is left to repair them. Keep all of them. Stop all members, and run ' +
      '`coxswain log recover` with all their data directories';
    return new CoxswainError('ERR_STORE_CORRUPT', message, { cause: this.#damage });
  }
}
