// Three small charts over the same time range, with a marker for each leader change.

import type { Happened, HistoryPoint } from '../../messages.ts';
import { amount, count, duration, span } from '../format.ts';
import { html, svg, type TemplateResult } from '../html.ts';
import {
  commitRate,
  elections,
  furthestBehind,
  GAP_MS,
  ofLeaders,
  type Point,
} from './timeline.ts';
import type { PageClusterView } from './view.ts';

const WIDE = 400;
const HIGH = 92;

export interface ChartsParts {
  readonly view: PageClusterView;
  readonly histories: readonly (readonly HistoryPoint[])[];
  readonly happened: readonly Happened[];
  readonly spanMs: number;
}

interface Chart {
  readonly title: string;
  readonly now: string;
  readonly about: string;
  /** The first line is the main one. */
  readonly lines: readonly (readonly Point[])[];
  readonly show: (value: number) => string;
  /** The scale never ends below this. */
  readonly least: number;
}

export function charts(parts: ChartsParts): TemplateResult {
  const { histories, view } = parts;
  const rate = commitRate(histories);
  const p50 = ofLeaders(histories, (moment) => moment.p50);
  const p99 = ofLeaders(histories, (moment) => moment.p99);
  const latest = (points: readonly Point[]): number | undefined => {
    const last = points.at(-1);
    return last !== undefined && view.nowMs - last[0] < GAP_MS ? last[1] : undefined;
  };
  const known = view.members.filter(({ behind }) => behind !== undefined);
  const most = Math.max(0, ...known.map(({ behind = 0 }) => behind));
  const last = most === 0 ? undefined : known.find(({ behind }) => behind === most);
  const perSecond = (value: number): string => `${count(value)} / s`;
  const all: readonly Chart[] = [
    {
      title: 'Committed entries',
      now: view.members.some(({ isHeard }) => isHeard) ? perSecond(latest(rate) ?? 0) : '?',
      about: '',
      lines: [rate],
      show: perSecond,
      least: 10,
    },
    {
      title: 'Time to commit',
      now: duration(latest(p99)),
      about: latest(p50) === undefined ? '' : `p99; median ${duration(latest(p50))}`,
      lines: [p99, p50],
      show: duration,
      least: 4,
    },
    {
      title: 'Furthest behind',
      now: known.length === 0 ? '?' : amount(most, 'entry', 'entries'),
      about: last?.id ?? '',
      lines: [furthestBehind(histories)],
      show: count,
      least: 10,
    },
  ];
  return html`<section class="charts" aria-label="The last ${span(parts.spanMs)}">
    ${all.map((chart) => draw(chart, parts))}</section>`;
}

function draw(chart: Chart, { happened, spanMs, view }: ChartsParts): TemplateResult {
  const { about, least, lines, now, show, title } = chart;
  const isShown = (atMs: number): boolean => atMs > view.nowMs - spanMs;
  const shown = lines.map((line) => line.filter(([atMs]) => isShown(atMs)));
  const most = roundUp(Math.max(least, ...shown.flat().map(([, value]) => value)));
  const x = (atMs: number): number => WIDE * (1 - (view.nowMs - atMs) / spanMs);
  const y = (value: number): number => HIGH - 2 - (value / most) * (HIGH - 14);
  const changes = elections(happened).filter(isShown).map(x);
  return html`<figure class="chart">
    <figcaption><span>${title}</span><b>${now}</b><small>${about}</small></figcaption>
    <svg viewBox="0 0 ${WIDE} ${HIGH}" preserveAspectRatio="none"
        role="img" aria-label="${title}: ${now}">
      ${[most, most / 2].map(
        (value) => svg`<line class="grid" x1="0" x2=${WIDE} y1=${y(value)} y2=${y(value)} />`,
      )}
      ${changes.map((at) => svg`<line class="change" x1=${at} x2=${at} y1="0" y2=${HIGH} />`)}
      ${shown.map((line, at) => pathsOf(line, x, y, at === 0))}
    </svg><span class="most">${show(most)}</span></figure>`;
}

/** The line has a gap where nothing was measured. */
function pathsOf(
  points: readonly Point[],
  x: (atMs: number) => number,
  y: (value: number) => number,
  isMain: boolean,
): readonly TemplateResult[] {
  const runs: Point[][] = [];
  for (const point of points) {
    const run = runs.at(-1);
    if (run !== undefined && point[0] - (run.at(-1)?.[0] ?? 0) < GAP_MS) run.push(point);
    else runs.push([point]);
  }
  return runs
    .filter((run) => run.length > 1)
    .map((run) => {
      const line = run.map(([at, value]) => `${x(at).toFixed(1)} ${y(value).toFixed(1)}`).join('L');
      const ends = [run[0], run.at(-1)].map((point) => x(point?.[0] ?? 0).toFixed(1));
      const area = `M${ends[0]} ${HIGH}L${line}L${ends[1]} ${HIGH}Z`;
      return svg`${isMain ? svg`<path class="area" d=${area} />` : ''}
        <path class=${isMain ? 'line' : 'line second'} d="M${line}" />`;
    });
}

function roundUp(value: number): number {
  const unit = 10 ** Math.floor(Math.log10(value));
  return unit * ([1, 2, 5].find((step) => step * unit >= value) ?? 10);
}
