// Finds out whether a process with an empty store bootstraps a cluster or joins one. It asks the
// others on its list before any node exists, so the store stays empty until the answer is known,
// and a mistake in the list can be corrected by a restart. `rules/bootstrap.ts` decides.
import type { Identity, Member, Transport } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { joinerClusterId, PROTOCOL_VERSION } from '../../formats/index.ts';
import { Wakeup } from '../../host/index.ts';
import { decideBootstrap } from '../rules/index.ts';
import { AnnouncingTransport } from './announcing-transport.ts';
import { describeOutsider } from './join-gate.ts';
import { ANNOUNCEMENT_POLLS, type MemberList } from './member-list.ts';

/** The first warning comes after this many times `pollMs`. Each later pause is twice as long. */
const FIRST_WARNING_POLLS = 30;
const LONGEST_PAUSE_MS = 600_000;
const NO_INCARNATION = '0'.repeat(14);

/** How a process without a store introduces itself. Every cluster of this name accepts it. */
export function identityWithoutStore(name: string, self: Member): Identity {
  const clusterId = joinerClusterId(name);
  return { ...self, clusterId, incarnation: NO_INCARNATION, protocolVersion: PROTOCOL_VERSION };
}

export class Discovery {
  readonly #list: MemberList;
  readonly #transport: AnnouncingTransport;
  readonly #wakeup: Wakeup;
  readonly #bootstrapRefusal: string | undefined;
  /** The transport's warnings count too, because it closes before it can log their recovery. */
  #hasWarned = false;

  /** With `bootstrapRefusal`, this process only joins, and fails if nobody has a cluster. */
  constructor(
    list: MemberList,
    createTransport: (onWarning: () => void) => Transport,
    bootstrapRefusal?: string,
  ) {
    const { clock, listed, pollMs, self } = list;
    // Without founders, no other member bootstraps a cluster with this one either.
    const founders = bootstrapRefusal === undefined ? listed.map(({ id }) => id) : [];
    this.#bootstrapRefusal = bootstrapRefusal;
    this.#list = list;
    this.#wakeup = new Wakeup(clock);
    this.#transport = new AnnouncingTransport({
      transport: createTransport(() => {
        this.#hasWarned = true;
      }),
      clock,
      listed,
      pollMs,
      announce: () => ({ phase: 'empty', address: self.address, founders, isJoiner: false }),
      changed: this.#wakeup.wake,
    });
  }

  /** Begins to listen. Rejects with ERR_TRANSPORT. */
  async open(): Promise<void> {
    const { name, self } = this.#list;
    await this.#transport.open(identityWithoutStore(name, self), () => undefined);
    this.#transport.callListed('discovery', true);
  }

  /** Resolves with the decision, or with undefined when `signal` aborts. Closes the transport. */
  async decide(signal: AbortSignal): Promise<'bootstrap' | 'join' | undefined> {
    const { clock, listed, logger, pollMs, self } = this.#list;
    let pauseMs = FIRST_WARNING_POLLS * pollMs;
    let warnAtMs = clock.now() + pauseMs;
    try {
      for (; !signal.aborted; await this.#wakeup.pause(pollMs, signal)) {
        // Asking also tells the others that this store is empty, so it comes before the decision.
        for (const { id } of listed) if (id !== self.id) this.#transport.ask(id);
        const decision = this.#decision();
        this.#checkMayContinue(decision);
        if (decision.type !== 'wait') {
          const fields = { ...decision, ...(this.#hasWarned && { recovered: true }) };
          logger.info(fields, `this member will ${decision.type} the cluster`);
          return decision.type;
        }
        if (clock.now() < warnAtMs) continue;
        this.#hasWarned = true;
        pauseMs = Math.min(2 * pauseMs, LONGEST_PAUSE_MS);
        warnAtMs = clock.now() + pauseMs;
        logger.warn({ silent: decision.silent.map(({ id }) => id) }, this.explain());
      }
      return undefined;
    } finally {
      await this.#transport.close();
    }
  }

  /** Says whom this process waits for. */
  explain(): string {
    const decision = this.#decision();
    if (decision.type !== 'wait') return 'this member is starting';
    const heard = this.#heard();
    const silent = ({ address, id }: Member) =>
      `${id} at ${address} is silent (${this.#transport.faultOf(id) ?? 'no answer yet'})`;
    const disagrees = ({ address, id }: Member) => {
      const { address: announced, founders = [], isDamaged, phase } = heard.get(id) ?? {};
      if (isDamaged) return `${id} has a damaged data directory, so a cluster exists already`;
      if (phase === 'member') return describeOutsider(id, announced as string);
      if (announced !== address)
        return `${id} is at ${announced} in its own list, and at ${address} here`;
      if (founders.length === 0) return `${id} has lost its storage, so a cluster exists already`;
      return `${id} has another list of members (${founders.join(', ')})`;
    };
    const reasons = [...decision.silent.map(silent), ...decision.disagreeing.map(disagrees)];
    if (this.#bootstrapRefusal) return `${this.#bootstrapRefusal}. Now ${reasons.join('; ')}`;
    const rule = 'a new cluster begins once every listed member has started with the same list';
    return `this member's data directory is empty, and ${rule}: ${reasons.join('; ')}`;
  }

  #checkMayContinue(decision: ReturnType<typeof decideBootstrap>): void {
    if (this.#bootstrapRefusal === undefined || decision.type === 'join') return;
    const mayExist = [...this.#heard().values()].some(({ phase }) => phase !== 'empty');
    if (decision.type === 'wait' && (decision.silent.length > 0 || mayExist)) return;
    throw new CoxswainError('ERR_STORE_CORRUPT', this.#bootstrapRefusal);
  }

  #decision(): ReturnType<typeof decideBootstrap> {
    return decideBootstrap(this.#list.self.id, this.#list.listed, this.#heard());
  }

  #heard(): ReturnType<AnnouncingTransport['heard']> {
    return this.#transport.heard(ANNOUNCEMENT_POLLS * this.#list.pollMs);
  }
}
