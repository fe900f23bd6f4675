// The tab for recurring jobs.

import { guard } from 'lit-html/directives/guard.js';
import { printable } from '../../../errors.ts';
import type { JobSample, JobsView } from '../../messages.ts';
import type { ViewLoader } from '../data/view-loader.ts';
import { count, dateAndTime, duration } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
import { fragment, linkTo } from '../settings.ts';
import { table } from '../table.ts';
import type { Tab } from './tabs.ts';

const TITLE = 'Jobs';
const HEAD = ['Job', 'Schedule', 'Last run', 'Result', 'Next run'];
const NONE = '–';
const HIDDEN = 'Errors are hidden. The command coxswain jobs shows them.';
const PERIODS = [
  [3_600_000, 'h'],
  [60_000, 'min'],
  [1000, 's'],
] as const;

/** While another tab is open, it loads the first page, for the number of failed jobs. */
export function jobsTab(loader: ViewLoader<JobsView>): Tab {
  const place = fragment();
  const isOpen = place.get('tab') === TITLE;
  const after = isOpen ? place.get('after') : null;
  const { error, view } = loader.read(`jobs.json?${new URLSearchParams(after ? { after } : {})}`);
  const alarms = view?.items.filter(({ lastRun }) => lastRun?.result === 'failed').length ?? 0;
  if (!isOpen) return { title: TITLE, alarms, body: html`` };
  const body = html`<section class="feed browser">
    <div class="path"><strong>Recurring jobs</strong></div>
    ${error === undefined ? '' : html`<p class="alarm">${error}</p>`}
    ${guard([view], () => view && contents(view, place.has('after')))}</section>`;
  return { title: TITLE, alarms, body };
}

function contents({ items, next, showsValues }: JobsView, isLaterPage: boolean): TemplateResult {
  const isHidden = !showsValues && items.some(({ lastRun }) => lastRun?.result === 'failed');
  const jobs =
    items.length === 0 ? html`<p>No jobs were found.</p>` : table(HEAD, items.map(rowOf));
  return html`${jobs}
    <p class="path"><span class="soft">${isHidden ? HIDDEN : ''}</span>
    ${isLaterPage ? html`<a href=${linkTo({ after: undefined })}>First page</a>` : ''}
    ${next === undefined ? '' : html`<a href=${linkTo({ after: next })}>Next page</a>`}</p>`;
}

function rowOf(job: JobSample): readonly (string | TemplateResult)[] {
  const last = job.lastRun === undefined ? NONE : dateAndTime(job.lastRun.dueAt);
  return [printable(job.name), scheduleOf(job), last, resultOf(job), nextOf(job)];
}

function scheduleOf({ schedule, timeZone = '' }: JobSample): string {
  if (typeof schedule === 'string') return printable(`${schedule} ${timeZone}`);
  const [ms, unit] = PERIODS.find(([length]) => schedule % length === 0) ?? [1, 'ms'];
  return `every ${count(schedule / ms)} ${unit}`;
}

function resultOf({ lastRun }: JobSample): string | TemplateResult {
  if (lastRun?.process === undefined) return lastRun?.result ?? NONE;
  const { attempts = 1, durationMs, error, process, result } = lastRun;
  const again = attempts > 1 ? `, attempt ${attempts}` : '';
  const after = durationMs === undefined ? '' : `after ${duration(durationMs)} `;
  const details = `${after}on ${process}${again}`;
  const outcome = printable(error ? `${result}: ${error}` : result);
  return html`<span class=${result === 'failed' ? 'alarm' : ''}>${outcome}</span>
    <div class="soft">${printable(details)}</div>`;
}

function nextOf({ isOverdue, nextAt, runningIn }: JobSample): string | TemplateResult {
  if (runningIn !== undefined) return runningIn ? `running on ${printable(runningIn)}` : 'running';
  if (nextAt === undefined) return NONE;
  return html`${dateAndTime(nextAt)} ${isOverdue ? html`<span class="alarm">overdue</span>` : ''}`;
}
