// What the visitor has done, as lines in the list of what happened.
import type { Story } from '../../inspector/page/cluster/stories.ts';
import type { ActName, Deed, Drop } from './world.ts';

const TEXTS: Readonly<Record<ActName, string>> = {
  write: 'accepted a write',
  stop: 'was stopped',
  start: 'was started',
  'cut off': 'was cut off from the others',
  mute: 'is no longer heard by the others',
  connect: 'was connected again',
};

/** Writes that follow each other are one line. */
export function storiesOfDeeds(deeds: readonly Deed[]): readonly Story[] {
  const stories: Story[] = [];
  let count = 1;
  for (const [at, deed] of deeds.entries()) {
    const before = deeds[at - 1];
    const isMore = before?.name === 'write' && deed.name === 'write';
    count = isMore && deed.member === before.member ? count + 1 : 1;
    if (count > 1) stories.pop();
    stories.push(storyOf(deed, count));
  }
  return stories;
}

/** Writes of one member that are dropped together are one line. */
export function storiesOfDrops(drops: readonly Drop[]): readonly Story[] {
  const isSame = (one: Drop, other: Drop) => one.atMs === other.atMs && one.member === other.member;
  return drops.flatMap((drop) => {
    const all = drops.filter((each) => isSame(each, drop));
    if (all[0] !== drop) return [];
    const writes = all.length === 1 ? 'a write, which is' : `${all.length} writes, which are`;
    const text = `had accepted ${writes} now dropped: no client was told “done”`;
    return { atMs: drop.atMs, who: drop.member, text, tone: 'warn' };
  });
}

function storyOf({ atMs, member: who = '', name }: Deed, count: number): Story {
  const isDone = who !== '';
  const refused = name === 'write' ? 'A write was refused: no leader' : `Nobody to ${name}`;
  const text = count > 1 && isDone ? `accepted ${count} writes` : isDone ? TEXTS[name] : refused;
  return { atMs, who, text, tone: isDone ? 'plain' : 'warn' };
}
