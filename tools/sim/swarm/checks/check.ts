// What a check is, and the words that checks share.
import type { History, Sample } from '../history.ts';

/** `kind` tells the ways to break one promise apart. It must have no ID or time. */
export type Finding = readonly [kind: string, text: string];

/** A check may be given the history of a run that has not ended yet. */
export type Check = (history: History) => Iterable<Finding>;

export function seconds(ms: number): string {
  return `${(ms / 1000).toFixed(1)} s`;
}

export function describeSample({ atMs, members }: Sample): string {
  const states = members.map(
    ({ faults, id, obstacle = 'ready' }) =>
      `${[id, ...faults].join(' ')}: ${obstacle.slice(0, 160)}`,
  );
  return `at ${seconds(atMs)}, ${states.join('; ')}`;
}

/** The first words of a message, without its numbers, paths and member IDs. */
export function gistOf(message: string): string {
  const general = message.replace(/ ?\(.*/s, '').replace(/\S*[\d/]\S*|\b[a-g]\b/g, '_');
  return general.split(' ').slice(0, 8).join(' ');
}

/** The longest time between `startMs` and `endMs` that has none of `times` in it. */
export function longestGap(times: readonly number[], startMs: number, endMs: number): number {
  const within = times.filter((atMs) => atMs > startMs && atMs < endMs).sort((a, b) => a - b);
  return Math.max(...[...within, endMs].map((atMs, at) => atMs - (within[at - 1] ?? startMs)));
}
