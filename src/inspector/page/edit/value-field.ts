// The text area for a value. It has line numbers, and marks the line of a syntax error.

import { live } from 'lit-html/directives/live.js';
import { type JsonFault, lineAt } from '../../../lib/json-syntax.ts';
import { html, type TemplateResult } from '../html.ts';
import { type DraftFormat, faultOf, type ValueDraft } from './content.ts';

/** As in editor.css. */
const LINE_PX = 20;
/** Only the numbers that can be in view are drawn. */
const NUMBERS = 100;
const FORMATS: Readonly<Record<DraftFormat, string>> = {
  json: 'JSON',
  text: 'Text',
  base64: 'Binary, as base64',
};

export class ValueField {
  readonly #redraw: () => void;
  #scrolledPx = 0;
  #checked: { draft?: ValueDraft; fault?: JsonFault | undefined; lines: number } = { lines: 1 };

  constructor(redraw: () => void) {
    this.#redraw = redraw;
  }

  /** Moves the caret to the syntax error. Returns false if there is none. */
  goToFault(area: HTMLTextAreaElement): boolean {
    const { fault } = this.#checked;
    if (fault === undefined) return false;
    area.setSelectionRange(fault.at, fault.at);
    area.focus();
    area.scrollTop = lineAt(area.value, fault.at) * LINE_PX - area.clientHeight / 2;
    return true;
  }

  render(draft: ValueDraft, onEdit: (draft: ValueDraft) => void): TemplateResult {
    const choose = (event: Event) => {
      onEdit({ ...draft, format: typedIn(event) as DraftFormat });
      this.#redraw();
    };
    return html`<label class="format">Format <select name="format" @change=${choose}>
        ${Object.entries(FORMATS).map(
          ([value, name]) =>
            html`<option value=${value} .selected=${value === draft.format}>${name}</option>`,
        )}</select></label>${this.area(draft, onEdit)}`;
  }

  /** The text area alone, for a value whose format is fixed. */
  area(draft: ValueDraft, onEdit: (draft: ValueDraft) => void): TemplateResult {
    const { format, text } = draft;
    if (draft !== this.#checked.draft) {
      this.#checked = { draft, fault: faultOf(draft), lines: lineAt(text, text.length) };
    }
    const { fault } = this.#checked;
    // An empty field is not a mistake yet.
    const line = fault === undefined || text === '' ? 0 : lineAt(text, fault.at);
    const edit = (change: Partial<ValueDraft>) => {
      onEdit({ ...draft, ...change });
      this.#redraw();
    };
    const scroll = ({ target }: Event) => {
      this.#scrolledPx = (target as HTMLElement).scrollTop;
      this.#redraw();
    };
    return html`<div class="code">${format === 'text' ? '' : this.#numbers(line)}
        <textarea name="value" aria-label="Value" aria-describedby="fault" aria-invalid=${line > 0}
          wrap=${format === 'text' ? 'soft' : 'off'} spellcheck="false" autocapitalize="off"
          autocomplete="off" autocorrect="off" .style=${`--line: ${line}`} .value=${live(text)}
          @input=${(event: Event) => edit({ text: typedIn(event) })} @scroll=${scroll}></textarea>
      </div>
      <p id="fault" class=${line > 0 ? 'alarm' : 'soft'} aria-live="polite"
        >${line > 0 ? `Line ${line}: ` : ''}${fault?.message}</p>`;
  }

  #numbers(marked: number): TemplateResult {
    const above = Math.floor(this.#scrolledPx / LINE_PX);
    const length = Math.min(NUMBERS, this.#checked.lines - above);
    const numbers = Array.from({ length }, (_, at) => above + at + 1);
    const digits = String(this.#checked.lines).length;
    return html`<div class="numbers" aria-hidden="true"
      .style=${`--shift: ${-(this.#scrolledPx % LINE_PX)}px; --digits: ${digits}`}
      ><div>${numbers.map(
        (number) => html`<div class=${number === marked ? 'alarm' : ''}>${number}</div>`,
      )}</div></div>`;
  }
}

export function typedIn({ target }: Event): string {
  return (target as HTMLInputElement).value;
}
