// Tells the transport which peers there are and where to find them: all members of each
// configuration that can be active. Also warns about numbers of voters that are a bad choice.
import type { Logger, Member, MemberId, Peer, Transport } from '../../contracts/index.ts';
import type { ConfigurationAt, RaftState } from '../../raft/index.ts';
import type { Roster } from './roster.ts';

export interface PeersParts {
  readonly id: MemberId;
  readonly state: RaftState;
  readonly roster: Roster;
  readonly transport: Pick<Transport, 'setPeers'>;
  /** Addresses from the host: members may have moved while this one was down. */
  readonly bootstrap: readonly Member[] | undefined;
  readonly logger: Logger;
}

export class Peers {
  readonly #parts: PeersParts;
  /** Further addresses that members have reported. */
  readonly #learnt = new Map<MemberId, string>();

  constructor(parts: PeersParts) {
    this.#parts = parts;
  }

  /** Called once, when the transport is open. */
  begin(): void {
    this.#set();
    this.#warnOfSize();
  }

  /** The member may also be found at this address. */
  learn({ address, id }: Member): void {
    const isMember = this.#parts.roster.members.some((member) => member.id === id);
    if (!isMember || id === this.#parts.id || this.#learnt.get(id) === address) return;
    this.#learnt.set(id, address);
    this.#set();
  }

  changed(configs: readonly ConfigurationAt[]): void {
    const { logger, roster, state } = this.#parts;
    roster.keep(configs);
    this.#set();
    const { config, index } = configs.at(-1) ?? { config: state.config, index: 0 };
    const { joining, learners, outgoing, voters } = config;
    const isCommitted = index <= state.commit;
    const change = { version: index, voters, outgoing, learners, joining, isCommitted };
    logger.info(change, 'members changed');
    if (isCommitted) this.#warnOfSize();
  }

  #set(): void {
    const { bootstrap = [], id: self, roster, transport } = this.#parts;
    const named = new Map(bootstrap.map(({ address, id }) => [id, address]));
    const local = roster.members.find(({ id }) => id === self);
    // If this member has moved, the others probably have as well, and the host knows where they
    // are.
    const hasMoved = local !== undefined && (named.get(self) ?? local.address) !== local.address;
    const placed = ({ address: listed, id }: Member): Peer => {
      const other = named.get(id) ?? listed;
      const known = hasMoved ? [other, listed] : [listed, other];
      const [address = listed, ...alternatives] = new Set([
        ...known,
        this.#learnt.get(id) ?? other,
      ]);
      return alternatives.length === 0 ? { id, address } : { id, address, alternatives };
    };
    transport.setPeers(roster.members.filter(({ id }) => id !== self).map(placed));
  }

  #warnOfSize(): void {
    const { logger, state } = this.#parts;
    const count = state.config.voters.length;
    if (count === 0) return;
    if (count > 7) {
      logger.warn({ count }, 'more than 7 voters: every commit waits for more of them');
    }
    if (count % 2 === 0) {
      const message = 'an even number of voters survives no more failures than one voter less';
      logger.warn({ count, hasEvenVoters: true }, message);
    }
  }
}
