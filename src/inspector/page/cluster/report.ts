// The state of the cluster as plain text, for a ticket or a chat.
import { count, span } from '../format.ts';
import type { PageVerdict } from './judge.ts';
import { stateText } from './state-text.ts';
import type { Story } from './stories.ts';
import type { PageClusterView } from './view.ts';

export function reportOf(
  cluster: string,
  { text, title, todo = '' }: PageVerdict,
  { members, nowMs }: PageClusterView,
  stories: readonly Story[],
): string {
  const rows = members.map(({ behind, id, log, sample, silentMs, state }) => [
    id,
    stateText(state),
    sample === undefined ? '?' : String(sample.term),
    log === undefined ? '?' : String(log.last),
    log === undefined ? '?' : String(log.commit),
    behind === undefined ? '' : count(behind),
    silentMs === undefined ? '' : span(silentMs),
  ]);
  const head = ['member', 'state', 'term', 'last', 'committed', 'behind', 'silent'];
  const events = stories.map((story) => {
    return `${new Date(story.atMs).toISOString()}  ${[story.who, story.text].join(' ').trim()}`;
  });
  return [
    `${cluster}, ${new Date(nowMs).toISOString()}`,
    [title, text, todo]
      .filter((part) => part !== '')
      .join('. ')
      .replaceAll('..', '.'),
    ['', ...table([head, ...rows])].join('\n'),
    ['', ...events].join('\n'),
  ].join('\n');
}

function table(rows: readonly (readonly string[])[]): readonly string[] {
  const widths = (rows[0] ?? []).map((_, at) =>
    Math.max(...rows.map((row) => row[at]?.length ?? 0)),
  );
  return rows.map((row) =>
    row
      .map((cell, at) => cell.padEnd(widths[at] ?? 0))
      .join('  ')
      .trimEnd(),
  );
}
