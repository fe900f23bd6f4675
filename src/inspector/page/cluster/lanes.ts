// A row for each member: its roles over the last minutes, and the tail of its log.

import type { HistoryPoint } from '../../messages.ts';
import { clock, count, hue, span } from '../format.ts';
import { html, svg, type TemplateResult } from '../html.ts';
import type { Chosen } from './ring.ts';
import { stateText } from './state-text.ts';
import { piecesOf } from './timeline.ts';
import type { LogEnd, MemberView, PageClusterView } from './view.ts';

const WIDE = 360;
const HIGH = 34;
/** The width of an entry, and how many are drawn. */
const CELL = 8;
const CELLS = 36;
const HEIGHTS: Readonly<Record<HistoryPoint['role'], number>> = {
  follower: 6,
  'pre-candidate': 12,
  candidate: 12,
  leader: 22,
};

export interface LanesParts {
  readonly view: PageClusterView;
  readonly momentsOf: (id: string) => readonly HistoryPoint[];
  readonly spanMs: number;
  readonly chosen: Chosen;
  /** How many entries at the end of each log are drawn. */
  readonly cells?: number;
  /** The name of the time zone. Simulated times have none. */
  readonly zone?: string;
}

export function lanes({
  cells = CELLS,
  chosen,
  momentsOf,
  spanMs,
  view,
  zone,
}: LanesParts): TemplateResult {
  const until = Math.max(0, ...view.members.map(({ log }) => log?.last ?? 0));
  return html`<table class="lanes">
    <thead><tr>
      <th scope="col">Member</th>
      <th scope="col" class="when">
        <span>${span(spanMs)} ago</span><span>${clock(view.nowMs)} ${zone}</span></th>
      <th scope="col" class="end">End of the log, up to entry ${count(until)}</th>
      <th scope="col" class="n" title="Entries of the leader that it lacks">Behind</th>
      <th scope="col" class="n" title="How long the leader has not heard it">Silent</th>
    </tr></thead>
    <tbody>${view.members.map((member) => {
      const ribbon = past(member.id, momentsOf(member.id), view.nowMs, spanMs);
      const end = member.log === undefined ? '' : tail(member.log, until, cells);
      return row(member, view, [ribbon, end], chosen);
    })}</tbody></table>`;
}

function row(
  { behind, id, isHeard, silentMs, state }: MemberView,
  { leading }: PageClusterView,
  [ribbon, end]: readonly (TemplateResult | string)[],
  chosen: Chosen,
): TemplateResult {
  const isLeader = id === leading?.member;
  const isMissed = silentMs !== undefined && silentMs > (leading?.electionTimeoutMs ?? 0);
  const silence = silentMs === undefined ? '?' : silentMs < 300 ? '< 0.3 s' : span(silentMs);
  return html`<tr class="${isHeard ? '' : 'unheard'} ${chosen.id === id ? 'chosen' : ''}"
      @click=${() => chosen.choose(id)}>
    <th scope="row"><b>${id}</b> <span class="state ${state}">${stateText(state)}</span></th>
    <td class="ribbon">${ribbon}</td>
    <td class="end">${end}</td>
    <td class="n">${isLeader ? '–' : behind === undefined ? '?' : count(behind)}</td>
    <td class=${isMissed ? 'n alarm' : 'n'}>${isLeader ? '–' : silence}</td>
  </tr>`;
}

function past(
  id: string,
  moments: readonly HistoryPoint[],
  nowMs: number,
  spanMs: number,
): TemplateResult {
  const x = (atMs: number): number => WIDE * Math.max(0, 1 - (nowMs - atMs) / spanMs);
  const pieces = piecesOf(moments).filter(({ untilMs }) => x(untilMs) > 0);
  return html`<svg class="past" viewBox="0 0 ${WIDE} ${HIGH}" preserveAspectRatio="none"
      role="img" aria-label="The roles of ${id} in the last ${span(spanMs)}">
    <line class="base" x1="0" x2=${WIDE} y1=${HIGH / 2} y2=${HIGH / 2} />
    ${pieces.map(({ fromMs, role, term, untilMs }) => {
      const width = Math.max(1.5, x(untilMs) - x(fromMs));
      const high = HEIGHTS[role];
      return svg`<rect class="${role} ${hue(term)}" x=${x(fromMs)} width=${width}
          y=${(HIGH - high) / 2} height=${high} rx="2"><title>${role} in term ${term}</title></rect>
        ${
          role === 'leader' && width > 44
            ? svg`<text x=${x(fromMs) + 7} y=${HIGH / 2 + 4}>term ${term}</text>`
            : ''
        }`;
    })}
  </svg>`;
}

/** Filled: committed. Hollow: not committed yet. The colour is that of the term. */
function tail(
  { applied, commit, last, terms }: LogEnd,
  until: number,
  most: number,
): TemplateResult {
  const from = Math.max(1, until - most + 1);
  const termOf = (index: number): number => {
    return (terms.findLast((run) => run.from <= index) ?? terms[0])?.term ?? 0;
  };
  const cells: TemplateResult[] = [];
  for (let index = from; index <= Math.min(last, until); index++) {
    const look = index > commit ? 'open' : index > applied ? 'unapplied' : 'done';
    cells.push(svg`<rect class="${look} ${hue(termOf(index))}" x=${(index - from) * CELL + 0.75}
      y="8" width=${CELL - 1.5} height="18" rx="1.5" />`);
  }
  const label = `The log ends at entry ${last} and is committed up to ${commit}`;
  const far = `◂ ends at entry ${count(last)}`;
  return html`<svg class="tail" viewBox="0 0 ${most * CELL} ${HIGH}"
      role="img" aria-label=${label}>
    ${cells}
    ${until - last >= most ? svg`<text class="far" x="4" y=${HIGH / 2 + 4}>${far}</text>` : ''}
  </svg>`;
}
