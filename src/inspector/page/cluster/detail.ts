// The detail panel: the selected member's own status, and its actions.

import { count, list, span } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
import { reasonText } from './reasons.ts';
import { stateText } from './state-text.ts';
import type { MemberView } from './view.ts';

export type Fact = readonly [name: string, text: string];

export function detail(member: MemberView, buttons: TemplateResult): TemplateResult {
  const own: readonly Fact[] = [
    ['Member', member.id],
    ['State', stateText(member.state)],
  ];
  return html`<div class="detail">${facts([...own, ...factsOf(member)])}${buttons}</div>`;
}

export function facts(all: readonly Fact[]): TemplateResult {
  return html`<dl>${all.map(
    ([name, text]) => html`<div><dt>${name}</dt><dd>${text}</dd></div>`,
  )}</dl>`;
}

function factsOf({ isHeard, sample, state, unheardMs }: MemberView): readonly Fact[] {
  if (sample === undefined) {
    const isSeen = state !== 'unknown' && state !== 'silent';
    return [['Source', isSeen ? 'the leader; this page does not reach the member itself' : 'none']];
  }
  const { applied, base, commit, durable, health, last, leader, snapshot, term } = sample;
  const mebibytes = ((snapshot?.bytes ?? 0) / 2 ** 20).toFixed(1);
  return [
    ...(isHeard ? [] : [['Last heard', `${span(unheardMs)} ago`] as const]),
    ['Term', count(term)],
    ['Follows', leader === undefined ? 'nobody' : leader === sample.member ? 'itself' : leader],
    ['Log', `${count(base + 1)} – ${count(last)}`],
    ['Durable', count(durable)],
    ['Committed', count(commit)],
    ['Applied', count(applied)],
    ['Snapshot', snapshot ? `up to ${count(snapshot.index)}, ${mebibytes} MiB` : 'none'],
    ['Running for', span(sample.uptimeMs)],
    ['Health', health.reasons.length === 0 ? 'ok' : list(health.reasons.map(reasonText))],
  ];
}
