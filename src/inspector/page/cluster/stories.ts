// Turns events into lines for the feed. An event that several members report becomes one line.
import type { Happened } from '../../messages.ts';
import { count, hue, list, span } from '../format.ts';

export interface Story {
  readonly atMs: number;
  /** The member that it is about; empty for the whole cluster. */
  readonly who: string;
  readonly text: string;
  /** A CSS class: `bad`, `warn`, `plain`, or that of a term. */
  readonly tone: string;
}

/** A shorter time without a leader is part of a transfer. */
const NOTABLE_MS = 300;
/** Members report the same event within this time. */
const SAME_MS = 10_000;

const PLACES = { store: 'disk', apply: 'state machine', loop: 'event loop' } as const;

/** Returns the lines, latest first. */
export function storiesOf(happened: readonly Happened[], limit: number): readonly Story[] {
  const stories: Story[] = [];
  for (const event of happened) {
    const story = storyOf(event, happened);
    if (story === undefined) continue;
    const isKnown = stories.slice(-12).some(({ atMs, text, who }) => {
      return who === story.who && text === story.text && story.atMs - atMs < SAME_MS;
    });
    if (!isKnown) stories.push(story);
  }
  return stories.slice(-limit).reverse();
}

type StoryText = readonly [text: string, tone?: string, who?: string];

function storyOf(event: Happened, all: readonly Happened[]): Story | undefined {
  const story = describe(event, all);
  if (story === undefined) return undefined;
  const [text, tone = 'plain', who = event.member] = story;
  return { atMs: event.atMs, who, text, tone };
}

function describe(event: Happened, all: readonly Happened[]): StoryText | undefined {
  switch (event.what) {
    case 'role':
      return describeRole(event, all);
    case 'leader':
      return describeLeader(event, all);
    case 'members':
      return [`The voters are now ${list(event.voters)}`, 'plain', ''];
    case 'snapshot':
      return [`received a snapshot up to entry ${count(event.index)}`];
    case 'stall':
      return [`was held up by its ${PLACES[event.where]} for ${span(event.forMs)}`, 'warn'];
    case 'divergence':
      if (event.isRepaired) return ['has the same state as the others again'];
      return ['has diverged from the others', 'bad'];
    case 'fault':
      return [`was stopped by an error: ${event.code}`, 'bad'];
    case 'opened':
      return ['was started'];
    case 'closed':
      return ['was closed', 'bad'];
    case 'action':
      return [`“${event.name}” ${event.isDone ? 'was done' : 'failed'}, as requested on this page`];
  }
}

function describeRole(
  { member, role, term }: Extract<Happened, { what: 'role' }>,
  all: readonly Happened[],
): StoryText | undefined {
  if (role === 'candidate') {
    const roles = all.flatMap((each) => (each.what === 'role' ? each : []));
    if (all.some((each) => namesLeader(each, term))) return undefined;
    const isOver = roles.some((each) => each.term > term);
    return [`asked for votes in term ${term}${isOver ? ', and nobody won' : ''}`, 'warn'];
  }
  if (role !== 'leader') return undefined;
  const found = all.find((each) => {
    return each.what === 'leader' && each.member === member && each.term === term && each.leader;
  });
  return leads(member, term, found?.what === 'leader' ? found.silentMs : 0);
}

/** A follower's page has no events of the leader. It tells of each term's leader once. */
function describeLeader(
  event: Extract<Happened, { what: 'leader' }>,
  all: readonly Happened[],
): StoryText | undefined {
  const { leader, silentMs, term } = event;
  const news = all.filter((each) => namesLeader(each, term));
  if (leader === undefined || news[0] !== event) return undefined;
  return news.some(({ what }) => what === 'role') ? undefined : leads(leader, term, silentMs);
}

function namesLeader(event: Happened, term: number): boolean {
  if (event.what === 'role') return event.term === term && event.role === 'leader';
  return event.what === 'leader' && event.term === term && event.leader !== undefined;
}

function leads(leader: string, term: number, silentMs = 0): StoryText {
  const gap = silentMs > NOTABLE_MS ? `, after ${span(silentMs)} without a leader` : '';
  return [`leads in term ${term}${gap}`, hue(term), leader];
}
