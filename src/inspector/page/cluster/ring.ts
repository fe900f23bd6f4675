// Draws the members around a circle, with a link to each one that the leader hears from.

import { hue } from '../format.ts';
import { html, svg, type TemplateResult } from '../html.ts';
import { stateText } from './state-text.ts';
import { isGone, type MemberView, type PageClusterView } from './view.ts';

const SIZE = 300;
const MIDDLE = SIZE / 2;
const RADIUS = 104;
/** Longer ids are shortened inside the circles, which are smaller in a large cluster. */
const MAX_LETTERS = 6;

type RingPosition = readonly [x: number, y: number];

export interface Chosen {
  readonly id: string | undefined;
  readonly choose: (id: string) => void;
}

export function placeOf(members: readonly MemberView[], id: string): RingPosition {
  const at = members.findIndex((member) => member.id === id);
  const angle = (at / members.length) * 2 * Math.PI - Math.PI / 2;
  return [MIDDLE + RADIUS * Math.cos(angle), MIDDLE + RADIUS * Math.sin(angle)];
}

/** `flights` are messages in flight. Without them, lines show whom the leader hears from. */
export function ring(
  view: PageClusterView,
  chosen: Chosen,
  flights?: readonly TemplateResult[],
): TemplateResult {
  const { leader, leading, members, term } = view;
  const dot = members.length > 7 ? 18 : 25;
  const hasLinks = leading !== undefined && flights === undefined;
  const links = hasLinks ? members.map((each) => linkOf(view, each, dot)) : flights;
  return html`<svg class="ring" viewBox="0 0 ${SIZE} ${SIZE}" role="group" aria-label="Members">
    <circle class="orbit" cx=${MIDDLE} cy=${MIDDLE} r=${RADIUS} />
    ${links}${members.map((each) => dotOf(view, each, dot, chosen))}
    ${
      leader === undefined && members.some(({ isHeard }) => isHeard)
        ? svg`<text class="middle" x=${MIDDLE} y=${MIDDLE - 4}>term ${term}</text>
          <text class="under" x=${MIDDLE} y=${MIDDLE + 16}>no leader</text>`
        : ''
    }
  </svg>`;
}

function linkOf(
  { leading, members, nowMs, term }: PageClusterView,
  member: MemberView,
  dot: number,
): TemplateResult | string {
  if (leading === undefined || member.silentMs === undefined) return '';
  const [x1, y1] = placeOf(members, leading.member);
  const [x2, y2] = placeOf(members, member.id);
  const length = Math.hypot(x2 - x1, y2 - y1);
  const part = (at: number): RingPosition => [
    x1 + ((x2 - x1) * at) / length,
    y1 + ((y2 - y1) * at) / length,
  ];
  const [ax, ay] = part(dot + 7);
  const [bx, by] = part(length - dot - 7);
  const isDead = member.silentMs > leading.electionTimeoutMs;
  const look = isDead ? 'link dead' : `link live ${hue(term)}`;
  // The dots move with each redraw. A CSS animation would triple the CPU time.
  return svg`<line class=${look} x1=${ax} y1=${ay} x2=${bx} y2=${by}
    stroke-dashoffset=${isDead ? 0 : -(nowMs / 200) % 10} />`;
}

function dotOf(
  { members }: PageClusterView,
  member: MemberView,
  dot: number,
  chosen: Chosen,
): TemplateResult {
  const { id, isVoter, sample, state } = member;
  const [x, y] = placeOf(members, id);
  const hasGone = isGone(member);
  const look = `dot ${state} ${isVoter ? '' : 'learner'} ${hue(sample?.term ?? 0)}`;
  const letters = [...id];
  const name = letters.length > MAX_LETTERS ? `…${letters.slice(-MAX_LETTERS + 1).join('')}` : id;
  const press = (event: KeyboardEvent): void => {
    if (event.key !== 'Enter' && event.key !== ' ') return;
    event.preventDefault();
    chosen.choose(id);
  };
  return svg`<g class="${look} ${chosen.id === id ? 'chosen' : ''} ${hasGone ? 'gone' : ''}"
      transform="translate(${x} ${y})" role="button" tabindex="0"
      aria-pressed=${chosen.id === id} aria-label="${id}: ${stateText(state)}"
      @click=${() => chosen.choose(id)} @keydown=${press}>
    <title>${`${id}: ${stateText(state)}`}</title>
    ${state === 'leader' ? svg`<circle class="halo" r=${dot + 6} />` : ''}
    <circle class="body" r=${dot} />
    <text class=${letters.length > 2 ? 'id long' : 'id'} dy="0.36em">${name}</text>
    ${hasGone ? svg`<path class="cross" d="M13-23l10 10m0-10L13-13" />` : ''}
  </g>`;
}
