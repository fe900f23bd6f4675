// One call of `changeMembers`, from its start until the change is committed and all new voters have
// become voters.
import type { MemberId, Membership, MembershipChange } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { Configuration, RaftState } from '../../raft/index.ts';
import { isMember, termAt } from '../../raft/index.ts';
import type { AbsentMembers } from '../peers/absent-members.ts';
import type { VoterFault } from '../peers/voter-faults.ts';
import type { CallInit } from '../requests/call.ts';
import { PendingOperation } from './operation.ts';

export interface MembersCallParts {
  readonly state: RaftState;
  /** The planned configuration. The core keeps this object, so it can be found by identity. */
  readonly config: Configuration;
  /** Members that are going to be voters. */
  readonly joining: readonly MemberId[];
  readonly replace: NonNullable<MembershipChange['replace']>;
  readonly absent: Pick<AbsentMembers, 'expected'>;
  readonly faultOf: (id: MemberId) => VoterFault | undefined;
  readonly membership: () => Membership;
  /** Plans the change again, and throws the reason why the core did not accept it. */
  readonly replan: () => void;
}

export class MembersCall extends PendingOperation<Membership> {
  readonly #parts: MembersCallParts;
  /** Index of the entry; 0 while it is in no log. */
  #index = 0;
  #term = 0;

  constructor(init: CallInit<Membership>, parts: MembersCallParts) {
    super(init);
    this.#parts = parts;
  }

  check(): void {
    if (this.settled) return;
    try {
      if (this.#index === 0) this.#find();
      if (this.#isDone()) this.resolve(this.#parts.membership());
    } catch (error) {
      this.fail(error);
    }
  }

  #find(): void {
    const { config, replan, state } = this.#parts;
    const found = state.configs.find((each) => each.config === config);
    if (found === undefined) {
      replan();
      throw new CoxswainError('ERR_MEMBERS_BUSY', 'the leader was about to make another change', {
        outcome: 'not-applied',
        retryable: true,
      });
    }
    this.#index = found.index;
    this.#term = state.term;
  }

  #isDone(): boolean {
    const { absent, joining, replace, state } = this.#parts;
    const { commit, configs, log } = state;
    if (commit < this.#index) return false;
    if ((termAt(log, this.#index) ?? this.#term) !== this.#term) throw supplanted(this.#index);
    const committed = configs[0]?.config ?? state.config;
    if (committed.outgoing.length > 0) return false;
    const isKept = (id: MemberId) => isMember(committed, id) || absent.expected?.ids().includes(id);
    const gone = joining.find((id) => !isKept(id));
    if (gone !== undefined) throw removed(gone, this.#index);
    for (const { by, id } of replace) {
      const isPending = committed.joining.some(({ replaces }) => replaces === id);
      if (!isPending && isKept(id)) throw stayed(id, by.id, this.#index);
    }
    return joining.every((id) => isMember(committed, id) && !isJoining(committed, id));
  }

  protected override describe(): { text: string; index: number } {
    const { joining, state } = this.#parts;
    const index = this.#index;
    if (index === 0) return { text: 'the change is in no log', index };
    if (state.commit < index)
      return { text: `the change at index ${index} is not committed`, index };
    const late = joining.filter((id) => isJoining(state.config, id) || !isMember(state.config, id));
    if (late.length === 0) return { text: 'the change is about to be completed', index };
    const reasons = late.map((id) => `${id} ${this.#delayOf(id)}`).join('; ');
    return { text: `${reasons}; remove it to call that off`, index };
  }

  #delayOf(id: MemberId): string {
    const { faultOf, state } = this.#parts;
    const fault = faultOf(id);
    if (fault === 'is catching up from a snapshot') return `${fault}, and will vote afterwards`;
    if (fault !== undefined && fault !== 'is silent') {
      return `${fault}, and will vote once that is repaired and it has caught up`;
    }
    if (fault !== undefined || !state.leading?.progress.get(id)?.catchUp?.done) {
      return 'will vote as soon as it has caught up';
    }
    const { joining } = state.config;
    const others = joining.flatMap((each) => (each.id === id ? [] : each.id)).join(', ');
    return others && joining.some((each) => each.id === id && each.replaces === state.id)
      ? `has caught up, and will replace the leader once no other member (${others}) is joining`
      : 'has caught up, and will vote after a short wait for other members';
  }
}

function isJoining(config: Configuration, id: MemberId): boolean {
  return config.joining.some((each) => each.id === id);
}

function supplanted(index: number): CoxswainError {
  const message = `a later leader committed another entry at index ${index}`;
  const details = { outcome: 'not-applied', retryable: true, index } as const;
  return new CoxswainError('ERR_LEADERSHIP_LOST', message, details);
}

function stayed(id: MemberId, by: MemberId, index: number): CoxswainError {
  const message =
    `${id} is still a member, because a healing or another change has cancelled its ` +
    `replacement. Remove ${id} once ${by} votes`;
  return new CoxswainError('ERR_MEMBERS_CHANGED', message, { outcome: 'unknown', index });
}

function removed(id: MemberId, index: number): CoxswainError {
  const message = `${id} was removed again before it had caught up`;
  return new CoxswainError('ERR_MEMBERS_CHANGED', message, { outcome: 'unknown', index });
}
