// Notices the situations of quick elections and congested links.
import type { RaftEvent, Summary } from '../../../raft/index.ts';
import type { SimMember } from '../member/sim-member.ts';
import type { RecordMark } from './mark-labels.ts';

export function observeSignals(
  before: Summary,
  event: RaftEvent,
  { state }: SimMember,
  say: RecordMark,
): void {
  const { following, now, role, term } = state;
  if (following.gone === undefined) return;
  if (event.type === 'peer-gone' && now < following.promisedUntilMs) {
    say('a signal waits for the end of a promise');
  }
  if (event.type !== 'receive' || role !== 'follower' || term !== before.term) return;
  if (before.role === 'candidate') say('a quick election is split');
  if (before.role === 'pre-candidate' && event.message.type === 'pre-vote-request') {
    say('a rival withdraws from a quick election');
  }
}
