// The label for each member state. No state is shown by colour alone.
import type { MemberState } from './view.ts';

const TEXTS: Readonly<Record<MemberState, string>> = {
  leader: 'leader',
  follower: 'follower',
  learner: 'learner',
  candidate: 'candidate',
  'old-leader': 'old leader',
  'cut-off': 'cut off',
  unreachable: 'runs, unseen from here',
  silent: 'silent',
  down: 'down',
  stopped: 'stopped',
  unknown: 'not known here',
};

export function stateText(state: MemberState): string {
  return TEXTS[state];
}
