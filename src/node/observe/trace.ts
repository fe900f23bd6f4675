// Traces each step that matters to the algorithm, in the format of the traces that are checked
// against etcd's TLA+ specification. Steps that etcd does not trace have names in the same style:
// pre-votes, writes, reads.
import type { Logger, MemberId } from '../../contracts/index.ts';
import { HostMistakes } from '../../host/index.ts';
import type {
  AppendEntries,
  Candidacy,
  Configuration,
  Effect,
  RaftEvent,
  RaftState,
  Role,
} from '../../raft/index.ts';
import { isJoint } from '../../raft/index.ts';
import { type TraceMessage, type TraceMessageName, traceMessage } from './trace-messages.ts';

/**
 * The name of a step. `Receive…` lines show the member before it has handled the message, all other
 * lines show it after the step. `InitState` is traced once, when a node is opened.
 *
 * etcd does not have these: `BecomePreCandidate`; `PersistStart` and `PersistDone`, for a write to
 * the log; `ReadIndex`, the index that a read has to wait for; and the messages that its traces
 * leave out.
 *
 * @category Tracing
 */
export type TraceName =
  | 'InitState'
  | 'BecomeFollower'
  | 'BecomePreCandidate'
  | 'BecomeCandidate'
  | 'BecomeLeader'
  | 'Replicate'
  | 'Commit'
  | 'ChangeConf'
  | 'ApplyConfChange'
  | 'PersistStart'
  | 'PersistDone'
  | 'ReadIndex'
  | `Send${TraceMessageName}`
  | `Receive${TraceMessageName}`;

/**
 * One line of a member's protocol trace.
 *
 * @category Tracing
 */
export interface TraceLine {
  readonly name: TraceName;
  /** The member's id. */
  readonly nid: MemberId;
  /** `vote` is '0' while the member has not voted. */
  readonly state: { readonly term: number; readonly vote: string; readonly commit: number };
  readonly role: 'StateFollower' | 'StatePreCandidate' | 'StateCandidate' | 'StateLeader';
  /** Index of the last entry. */
  readonly log: number;
  /** The voters, and in a joint configuration also the outgoing voters. */
  readonly conf: readonly [readonly MemberId[], readonly MemberId[]];
  readonly msg?: TraceMessage;
  readonly prop?: TraceProperties;
}

/**
 * The details of a trace line, which depend on its name.
 *
 * @category Tracing
 */
export interface TraceProperties {
  /** The membership change. */
  readonly cc?: TraceChange;
  /** Indexes and the term of a write, a read index or a follower. */
  readonly index?: number;
  readonly term?: number;
  readonly match?: number;
  readonly next?: number;
  /** Number of a write. */
  readonly write?: number;
}

/**
 * A membership change in a trace.
 *
 * @category Tracing
 */
export interface TraceChange {
  readonly changes: readonly {
    readonly nid: MemberId;
    readonly action: 'AddNewServer' | 'RemoveServer' | 'AddLearner';
  }[];
  readonly newconf: readonly MemberId[];
}

const roleNames = {
  follower: 'StateFollower',
  'pre-candidate': 'StatePreCandidate',
  candidate: 'StateCandidate',
  leader: 'StateLeader',
} as const satisfies Record<Role, TraceLine['role']>;

const becomeNames = {
  follower: 'BecomeFollower',
  'pre-candidate': 'BecomePreCandidate',
  candidate: 'BecomeCandidate',
  leader: 'BecomeLeader',
} as const satisfies Record<Role, TraceName>;

export class Tracer {
  readonly #state: RaftState;
  readonly #trace: (line: TraceLine) => void;
  readonly #mistakes: HostMistakes;
  #hasThrown = false;
  // What the lines so far have shown of the member.
  #term: number;
  #vote: MemberId | undefined;
  #commit: number;
  #role: Role;
  #last: number;
  #config: Configuration;
  #candidacy: Candidacy | undefined;

  constructor(state: RaftState, trace: (line: TraceLine) => void, logger: Logger) {
    this.#state = state;
    this.#trace = trace;
    this.#mistakes = new HostMistakes(logger);
    this.#term = state.term;
    this.#vote = state.votedFor;
    this.#commit = state.commit;
    this.#role = state.role;
    this.#last = state.log.last;
    this.#config = state.config;
    this.#candidacy = state.candidacy;
    this.#tell('InitState');
  }

  stepped(event: RaftEvent, effects: readonly Effect[]): void {
    const { id } = this.#state;
    if (event.type === 'receive') {
      const { msg, name } = traceMessage(event.message, event.from, id);
      this.#tell(`Receive${name}`, { msg });
    } else if (event.type === 'written') {
      const { lastIndex: index, lastTerm: term, write } = event;
      this.#tell('PersistDone', { prop: { index, term, write } });
    }
    this.#stand();
    for (const effect of effects) if (effect.type !== 'send') this.#lookAt(effect);
    this.#last = this.#state.log.last;
    this.#commitAndConfigure();
    for (const effect of effects) {
      if (effect.type === 'send') this.#sent(effect.to, effect);
    }
  }

  #stand(): void {
    const { candidacy, role, term, votedFor } = this.#state;
    const isAnew = candidacy !== undefined && candidacy !== this.#candidacy;
    const isOther = role !== this.#role || isAnew || term !== this.#term;
    this.#candidacy = candidacy;
    this.#role = role;
    this.#term = term;
    this.#vote = votedFor;
    if (isOther) this.#tell(becomeNames[role]);
  }

  #lookAt(effect: Effect): void {
    switch (effect.type) {
      case 'append':
        return this.#appended(effect);
      case 'accept':
        this.#last = effect.until - 1;
        return;
      case 'write': {
        const { lastIndex: index, lastTerm: term, write } = effect;
        return this.#tell('PersistStart', { prop: { index, term, write } });
      }
      case 'read-index':
        return this.#tell('ReadIndex', { prop: { index: effect.index } });
      default:
    }
  }

  /** One line for each of the leader's entries. */
  #appended({ config, from, until }: AppendEntries): void {
    for (let index = from; index < until; index++) {
      this.#last = index;
      if (config === undefined) this.#tell('Replicate');
      else this.#tell('ChangeConf', { prop: { cc: changeOf(this.#config, config) } });
    }
  }

  #commitAndConfigure(): void {
    const { commit, config } = this.#state;
    if (commit !== this.#commit) {
      this.#commit = commit;
      this.#tell('Commit');
    }
    if (config === this.#config) return;
    this.#config = config;
    this.#tell('ApplyConfChange', { prop: { cc: { changes: [], newconf: config.voters } } });
  }

  #sent(to: MemberId, { message }: Extract<Effect, { type: 'send' }>): void {
    const { id, leading } = this.#state;
    const { msg, name } = traceMessage(message, id, to);
    const progress = message.type === 'append' ? leading?.progress.get(to) : undefined;
    if (progress === undefined) return this.#tell(`Send${name}`, { msg });
    const { match, next } = progress;
    this.#tell(`Send${name}`, { msg, prop: { match, next } });
  }

  #tell(name: TraceName, more: Pick<TraceLine, 'msg' | 'prop'> = {}): void {
    const { outgoing, voters } = this.#config;
    const line: TraceLine = {
      name,
      nid: this.#state.id,
      state: { term: this.#term, vote: this.#vote ?? '0', commit: this.#commit },
      role: roleNames[this.#role],
      log: this.#last,
      conf: [[...voters], isJoint(this.#config) ? [...outgoing] : []],
      ...more,
    };
    try {
      this.#trace(line);
    } catch (err) {
      if (!this.#hasThrown) this.#mistakes.tell('trace threw', err);
      this.#hasThrown = true;
    }
  }
}

function changeOf(before: Configuration, after: Configuration): TraceChange {
  const added = after.voters.filter((id) => !before.voters.includes(id));
  const learning = after.learners.filter((id) => !before.learners.includes(id));
  const gone = before.voters.filter((id) => !after.voters.includes(id));
  return {
    changes: [
      ...added.map((nid) => ({ nid, action: 'AddNewServer' as const })),
      ...gone
        .filter((id) => !learning.includes(id))
        .map((nid) => ({ nid, action: 'RemoveServer' as const })),
      ...learning.map((nid) => ({ nid, action: 'AddLearner' as const })),
    ],
    newconf: [...after.voters],
  };
}
