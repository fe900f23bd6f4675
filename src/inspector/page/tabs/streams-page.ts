// The tabs for sites and databases: a card for each stream, check and task, and the open conflicts.

import type { CardSample, ConflictSample, StreamSample, TruncatedList } from '../../messages.ts';
import { banner } from '../cluster/banner.ts';
import { facts } from '../cluster/detail.ts';
import { feed } from '../cluster/feed.ts';
import { count, span, zone } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
import { rest, table } from '../table.ts';
import { judgeStream } from './stream-verdict.ts';

interface Card extends Omit<CardSample, 'ageMs'> {
  readonly errors?: StreamSample['errors'];
}

export function streamCard(stream: StreamSample): Card {
  return {
    ...stream,
    ...judgeStream(stream),
    facts: [
      ['Written', count(stream.records)],
      ['Per second', count(stream.perSecond)],
      ['Refused', count(stream.refused)],
    ],
  };
}

export function datedCard(sample: CardSample): Card {
  return { ...sample, facts: [...sample.facts, ['When', `${span(sample.ageMs)} ago`]] };
}

export function card(shown: Card): TemplateResult {
  const { done, errors = [] } = shown;
  const stories = errors.map(({ atMs, message, record }) => {
    return { atMs, who: record, text: message, tone: 'bad' };
  });
  return html`<article>${banner(shown, 'heading')}${
    done === undefined ? '' : html`<progress value=${done} aria-label="Progress"></progress>`
  }${facts(shown.facts)}
    ${stories.length === 0 ? '' : feed(stories, zone, 'Last errors')}</article>`;
}

export function conflictTable(conflicts: TruncatedList<ConflictSample>): TemplateResult {
  const rows = conflicts.shown.map(({ base = 'not known', here, key, openForMs, site, there }) => {
    return [key, base, here, `${site}: ${there}`, span(openForMs)];
  });
  const head = ['Key', 'Before', 'Here', 'Other site', 'Open for'];
  const isNone = rows.length === 0 && conflicts.error === undefined;
  return html`<section class="feed"><h2>${isNone ? 'No open' : 'Open'} conflicts</h2>
    ${rows.length === 0 ? '' : table(head, rows)}${rest([conflicts])}</section>`;
}
