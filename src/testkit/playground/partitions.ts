// Adds to the inspector's view what only the playground knows: which members are cut off.
import { judge, type PageVerdict } from '../../inspector/page/cluster/judge.ts';
import { isGone, type PageClusterView } from '../../inspector/page/cluster/view.ts';
import { list } from '../../inspector/page/format.ts';
import type { World } from './world.ts';

export function withPartitions(view: PageClusterView, world: World): PageClusterView {
  const members = view.members.map((member) => {
    const isUp = world.members.some(({ id, up }) => up && id === member.id);
    const isMarked = isUp && world.isCut(member.id) && member.state !== 'old-leader';
    return isMarked ? { ...member, state: 'cut-off' as const } : member;
  });
  return { ...view, members };
}

/** `view` is from `withPartitions`. */
export function judgePartitions(view: PageClusterView): PageVerdict {
  const { canCommit, leader, members } = view;
  const cut = members.filter(({ state }) => state === 'cut-off').map(({ id }) => id);
  if (cut.length === 0 || (canCommit && !cut.includes(leader ?? ''))) return judge(view);
  const gone = members.filter(isGone).map(({ id }) => id);
  const left = members.length - cut.length - gone.length;
  const need = Math.floor(members.length / 2) + 1;
  const orStart = gone.length === 0 ? '' : `, or start ${list(gone)}`;
  return {
    level: 'bad',
    title: `${list(cut)} ${cut.length === 1 ? 'is' : 'are'} cut off`,
    text: `Writes wait. Connected voters: ${left} of ${members.length}; ${need} are needed.`,
    todo: left < need ? `Connect ${list(cut)}${orStart}.` : 'The others will elect a leader.',
  };
}
