// What the dialog shows before it writes many keys: their numbers, and the difference of each.

import { printable } from '../../../errors.ts';
import { visibleName } from '../../../lib/visible.ts';
import { amount, count, list } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
import { type BulkEdit, type ReviewedPlan, sizeOf } from './bulk-edit.ts';
import { difference } from './difference.ts';
import type { KeyPrefix } from './keys-api.ts';

/** The checkboxes with which a person leaves keys out. */
interface KeyChoice {
  readonly all: TemplateResult;
  readonly one: (key: string) => TemplateResult;
}

const NOT_ATOMIC =
  'This is too much for one transaction, so readers will see a part of it before the rest. If it ' +
  'is interrupted, do it again.';

/** Undefined before the review. */
export function bulkReview(
  edit: BulkEdit,
  counts: (plan: ReviewedPlan) => string = allCounts,
  choice?: KeyChoice,
): TemplateResult | undefined {
  if (edit.step !== 'review' || edit.reviewed === undefined) return undefined;
  const { differences, plan } = edit.reviewed;
  const unlisted = sizeOf(plan) - plan.changes.length;
  const item = ({ action, key }: ReviewedPlan['changes'][number]) => {
    const sides = differences.get(key) ?? 'Loading…';
    const toggle = ({ target }: Event) => {
      if ((target as HTMLDetailsElement).open) void edit.show(key);
    };
    return html`<div class="row">${choice?.one(key)}
      <details .open=${differences.has(key)} @toggle=${toggle}>
      <summary><span class="action ${action}">${action}</span> ${visibleName(key)}</summary>
      ${typeof sides === 'string' ? html`<p class="soft">${sides}</p>` : difference(...sides)}
    </details></div>`;
  };
  return html`<p>${counts(edit.chosenOf(plan))}</p>${warnings(plan)}
    ${plan.changes.length > 1 ? choice?.all : ''}
    <div class="changes">${plan.changes.map(item)}
      ${unlisted > 0 ? html`<p>And ${count(unlisted)} more.</p>` : ''}</div>`;
}

export function titleOfPrefix({ namespace, prefix }: KeyPrefix): string {
  return visibleName(namespace) + (prefix === '' ? '' : `/${visibleName(prefix)}…`);
}

function allCounts({ changed, created, deleted }: ReviewedPlan): string {
  const keys = amount(created, 'key', 'keys');
  return `This creates ${keys}, changes ${count(changed)} and deletes ${count(deleted)}.`;
}

function warnings(plan: ReviewedPlan): readonly TemplateResult[] {
  const { atomic, expired, undoShortages, warnings = [] } = plan;
  const settings = list(undoShortages.map(({ setting }) => setting));
  return [
    ...warnings,
    !atomic && NOT_ATOMIC,
    settings && `This cannot be taken back, unless an admin first raises ${settings}.`,
    expired > 0 && `${amount(expired, 'key has', 'keys have')} expired, and will not come back.`,
  ].flatMap((text) => (text ? html`<p class="warning">${printable(text)}</p>` : []));
}
