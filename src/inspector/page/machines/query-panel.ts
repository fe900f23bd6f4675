// Runs one of a machine's queries. The page offers no commands.

import { live } from 'lit-html/directives/live.js';
import { printable } from '../../../errors.ts';
import { checkJson } from '../../../lib/json-syntax.ts';
import { selectField } from '../edit/text-field.ts';
import { typedIn } from '../edit/value-field.ts';
import { html, type TemplateResult } from '../html.ts';
import type { MachinePanel, PanelParts } from './machine-panel.ts';
import { resultBlock } from './value-views.ts';

export class QueryPanel implements MachinePanel {
  readonly #parts: PanelParts;
  #name: string;
  #input = '';
  /** A response counts only while this is the object that its request has set. */
  #outcome: { readonly result?: string; readonly problem?: string; readonly isBusy?: true } = {};

  constructor(parts: PanelParts) {
    this.#parts = parts;
    this.#name = parts.info.queries[0] ?? '';
  }

  render(): TemplateResult {
    const { info, redraw } = this.#parts;
    if (info.queries.length === 0) return html`<p>This machine has no queries.</p>`;
    const { isBusy, problem, result } = this.#outcome;
    const choose = (name: string) => {
      this.#name = name;
      this.#outcome = {};
      redraw();
    };
    const type = (event: Event) => {
      this.#input = typedIn(event);
    };
    const submit = (event: Event) => {
      event.preventDefault();
      void this.#run();
    };
    const names = info.queries.map((name) => [name, printable(name)] as const);
    return html`<form class="search" @submit=${submit}>
      ${selectField('Name', names, this.#name, choose)}
      <input aria-label="Input" placeholder="Input as JSON, if it takes one" spellcheck="false"
        autocapitalize="off" autocorrect="off" .value=${live(this.#input)} @input=${type}>
      <button class="primary">Run</button></form>
      ${isBusy ? html`<p class="soft">Running…</p>` : ''}
      ${problem ? html`<p class="alarm" role="alert">${printable(problem)}</p>` : ''}
      ${result === undefined ? '' : resultBlock(result)}`;
  }

  async #run(): Promise<void> {
    const { api, redraw } = this.#parts;
    const input = this.#input.trim();
    const running = { isBusy: true } as const;
    const fault = input === '' ? undefined : checkJson(input).fault;
    this.#outcome = fault ? { problem: `The input is not JSON. ${fault.message}` } : running;
    redraw();
    if (fault) return;
    const outcome = await api.query(this.#name, input).then(
      ({ result = 'undefined' }) => ({ result }),
      ({ message }: Error) => ({ problem: message }),
    );
    if (this.#outcome === running) this.#outcome = outcome;
    redraw();
  }
}
