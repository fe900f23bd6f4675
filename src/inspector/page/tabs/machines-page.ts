// The machines tab: each of the custom machines, with its figures and its calls.

import type { CallSample, MachineSample } from '../../messages.ts';
import { banner } from '../cluster/banner.ts';
import { facts } from '../cluster/detail.ts';
import { amount, count, duration, size, span } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
import { rest, table } from '../table.ts';

const UNKNOWN = '–';
/** More calls are folded, so that the data stays in view. The verdict names a faulty call. */
const MAX_OPEN_CALLS = 3;

const COLUMNS = ['Call', 'Kind', 'Calls', 'Total time', 'Longest run', 'Errors', 'Last error'];

export function machineCard(machine: MachineSample): TemplateResult {
  const { bytes, calls, compared, comparedAgeMs, member, name, pendingTimers, version } = machine;
  const rows = calls.shown.map(callRow);
  const isOpen = rows.length <= MAX_OPEN_CALLS;
  const errors = calls.shown.reduce((sum, call) => sum + (call.errors ?? 0), 0);
  return html`<article>${banner({ ...machine, title: name }, 'heading')}${facts([
    ['Member', member],
    ['Version', version === 0 ? UNKNOWN : count(version)],
    ['Size', bytes === undefined ? UNKNOWN : size(bytes)],
    ['Pending timers', pendingTimers === undefined ? UNKNOWN : count(pendingTimers)],
    ['Last comparison', dated(compared, comparedAgeMs)],
  ])}<section class="feed">${
    rows.length === 0
      ? html`<p>No calls since this member started.</p>`
      : html`<details ?open=${isOpen}><summary>Calls, with ${amount(errors, 'error', 'errors')}
        </summary>${table(COLUMNS, rows)}</details>`
  }${rest([calls])}</section></article>`;
}

function callRow(call: CallSample): readonly string[] {
  const { calls, errorAgeMs, errors, kind, lastError = UNKNOWN, name } = call;
  const failed = errors === undefined ? UNKNOWN : count(errors);
  const times = [call.totalMs, call.longestMs].map((ms) => (ms ? duration(ms) : UNKNOWN));
  return [name, kind, count(calls), ...times, failed, dated(lastError, errorAgeMs)];
}

function dated(text: string, ageMs: number | undefined): string {
  return ageMs === undefined ? text : `${text}, ${span(ageMs)} ago`;
}
