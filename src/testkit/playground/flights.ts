// Messages on their way between the members. The style gives each type of message its colour.
import { html, svg, type TemplateResult } from 'lit-html';
import { placeOf } from '../../inspector/page/cluster/ring.ts';
import type { PageClusterView } from '../../inspector/page/cluster/view.ts';
import type { Flight, World } from './world.ts';

/** Messages leave and arrive at the edge of a member's circle, at this part of the way. */
const EDGE = 0.16;

export function drawFlight(
  flight: Flight,
  world: World,
  { members }: PageClusterView,
): TemplateResult {
  const { dueMs, letter, sentMs } = flight;
  const [x1, y1] = placeOf(members, world.members[letter.from]?.id ?? '');
  const [x2, y2] = placeOf(members, world.members[letter.to]?.id ?? '');
  const part = EDGE + ((1 - 2 * EDGE) * (world.nowMs - sentMs)) / (dueMs - sentMs);
  const { type } = letter.message;
  return svg`<circle class=${`flight ${type} ${world.isLost(flight) ? 'lost' : ''}`} r="4.5"
    cx=${x1 + (x2 - x1) * part} cy=${y1 + (y2 - y1) * part}><title>${type}</title></circle>`;
}

export const LEGEND: TemplateResult = html`<p class="legend">${[
  ['heartbeat', 'heartbeat'],
  ['append', 'entries'],
  ['append-ack', 'acknowledgement'],
  ['vote', 'election'],
].map(
  ([type, name]) => html`<span><svg width="10" height="10" aria-hidden="true">
    <circle class=${`flight ${type}`} cx="5" cy="5" r="5"></circle></svg>${name}</span>`,
)}<span><svg width="10" height="14" aria-hidden="true">
    <rect x="1" y="1" width="7" height="12" rx="1.5" fill="none" stroke="currentColor"
      stroke-width="1.5"></rect></svg>not committed</span></p>`;
