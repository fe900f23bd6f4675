// The data of the defined machines, below their cards. The URL's fragment holds what it shows.

import { printable } from '../../../errors.ts';
import type { MachineDataAccess } from '../../messages.ts';
import { ViewLoader } from '../data/view-loader.ts';
import type { DialogSubject } from '../edit/dialog.ts';
import type { EditParts } from '../edit/edit.ts';
import type { Editor } from '../edit/editor.ts';
import { signInForm } from '../edit/sign-in-form.ts';
import { clock } from '../format.ts';
import { html, type TemplateResult } from '../html.ts';
import { fragment, type Settings } from '../settings.ts';
import type { Tab } from '../tabs/tabs.ts';
import { messagesPanel, patchesPanel, timersPanel } from './list-panels.ts';
import { type ApiAccess, listMachines, MachineApi, type MachineInfo } from './machine-api.ts';
import {
  type MachinePanel,
  machineLink,
  type PanelActions,
  type PanelParts,
} from './machine-panel.ts';
import { MessageEdit, messageForm } from './message-edit.ts';
import { PatchEdit } from './patch-edit.ts';
import { patchForm } from './patch-form.ts';
import { QueryPanel } from './query-panel.ts';
import { StatePanel } from './state-panel.ts';

export interface BrowserParts {
  /** Ends with `/v1/`. */
  readonly url: string;
  readonly access: MachineDataAccess;
  readonly settings: Settings;
  /** Undefined unless the host allows editing. */
  readonly editor: Editor | undefined;
  readonly redraw: () => void;
}

export const NEEDS_ADMIN = "The data of machines is shown only for an admin's token.";
const HIDDEN =
  'The data of machines is hidden. The option showValues of the host shows it to admins, and ' +
  'edit also lets them correct it.';
const READ_ONLY = 'Read only. The option edit of the host allows patches and retries.';
const UNCERTAIN = 'It is not known whether your change was applied. The lists will show it.';
const PANELS = new Map<string, (parts: PanelParts, previous?: MachinePanel) => MachinePanel>([
  ['State', (parts, previous) => new StatePanel(parts, previous)],
  ['Query', (parts) => new QueryPanel(parts)],
  ['Timers', timersPanel],
  ['Messages', messagesPanel],
  ['Patches', patchesPanel],
]);

export class MachineBrowser {
  readonly #parts: BrowserParts;
  readonly #access: ApiAccess;
  readonly #machines: ViewLoader<readonly MachineInfo[]>;
  /** `key` has the token and the fragment for which the panel was made. */
  #shown: { readonly key: string; readonly panel: MachinePanel; notice: string } | undefined;

  constructor(parts: BrowserParts) {
    const { editor, redraw, settings, url } = parts;
    this.#parts = parts;
    const token = () => (editor === undefined ? settings.token : settings.editToken);
    this.#access = { url, token, onDenied: () => editor?.account.check() };
    const load = () =>
      listMachines(this.#access).then(
        (all) => ({ view: all.filter(({ kind }) => kind === 'defined') }),
        (error) => ({ error: printable(error.message), isPassing: error.isUnknown }),
      );
    this.#machines = new ViewLoader(load, redraw);
  }

  /** Adds the data to the tab, below the cards that show each machine's health. */
  around({ body }: Tab): TemplateResult {
    return html`<div class="machines"><div>${body}</div>${this.#render()}</div>`;
  }

  /** Drops all data, and ends a search. */
  close(): void {
    this.#shown?.panel.pager?.close();
    this.#shown = undefined;
  }

  #render(): TemplateResult | '' {
    const { access, editor, redraw } = this.#parts;
    const section = (body: unknown) => html`<section class="feed browser">${body}</section>`;
    if (access !== 'shown') return section(html`<p class="soft">${HIDDEN}</p>`);
    if (editor !== undefined && editor.account.owner?.may !== 'admin') {
      this.close();
      const form = signInForm(editor.account, "An admin's token", redraw);
      return editor.account.isChecking ? '' : section(html`<p>${NEEDS_ADMIN}</p>${form}`);
    }
    const { error, view: machines } = this.#machines.read(this.#access.token());
    if (machines === undefined) return error ? section(html`<p class="alarm">${error}</p>`) : '';
    if (machines.length === 0) return '';
    const place = fragment();
    const wanted = place.get('machine') ?? machines[0]?.name;
    const info = machines.find(({ name }) => name === wanted);
    if (info !== undefined) return section(this.#machine(machines, info, place));
    return section(html`<p class="alarm">This member has no defined machine with that name.</p>`);
  }

  #machine(
    machines: readonly MachineInfo[],
    info: MachineInfo,
    place: URLSearchParams,
  ): TemplateResult {
    const view = [...PANELS.keys()].find((name) => name === place.get('view')) ?? 'State';
    const { notice, panel } = this.#panelFor(info, view, place);
    const choice = (text: string, href: string, isChosen: boolean) =>
      html`<a class="choice" href=${href} aria-current=${isChosen}>${printable(text)}</a>`;
    const names = machines.map(({ name }) =>
      choice(name, machineLink(name, { view }), name === info.name),
    );
    const views = [...PANELS.keys()].map((name) =>
      choice(name, machineLink(info.name, { view: name }), name === view),
    );
    const { pager } = panel;
    const age = pager?.readAtMs ? `Read at ${clock(pager.readAtMs)}.` : '';
    const title = html`<p class="choices"><strong>Machine</strong>${names}</p>`;
    return html`${machines.length > 1 ? title : ''}<p class="choices">${views}</p>
      <p class="notice" role="status" tabindex="-1">${notice}</p>${panel.render()}
      <p class="path"><span class="soft">${age} ${this.#parts.editor ? '' : READ_ONLY}</span>
        <button ?hidden=${!pager} @click=${() => pager?.reload()}>Refresh</button></p>`;
  }

  #panelFor(info: MachineInfo, view: string, place: URLSearchParams) {
    const key = `${this.#access.token()} ${place}`;
    if (this.#shown?.key === key) return this.#shown;
    const previous = this.#shown?.panel;
    this.close();
    const api = new MachineApi(this.#access, info.name);
    const parts = { api, info, place, redraw: this.#parts.redraw, actions: this.#actionsOn(api) };
    const panel = PANELS.get(view)?.(parts, previous) as MachinePanel;
    this.#shown = { key, panel, notice: '' };
    void panel.pager?.reload().then(() => {
      // The link that has led here is gone, and the focus with it.
      if (previous && document.activeElement === document.body) focus('.here');
    });
    return this.#shown;
  }

  #actionsOn(api: MachineApi): PanelActions | undefined {
    const { editor } = this.#parts;
    if (editor === undefined) return undefined;
    const { account } = editor;
    const author = () => account.owner?.name;
    const parts: EditParts<MachineApi> = { api, author, onChange: () => editor.drawDialog() };
    const hasRight = () => account.owner?.may === 'admin';
    const open = (edit: PatchEdit | MessageEdit, form: DialogSubject['form']) =>
      editor.openDialog({ edit, form, hasRight }, () => this.#afterEdit(edit, api.name));
    return {
      patch: (intent) => {
        const edit = new PatchEdit(parts, intent);
        open(edit, (field) => patchForm(edit, field));
      },
      changeMessage: (message, action) => {
        const edit = new MessageEdit(parts, message, action);
        open(edit, () => messageForm(edit));
      },
    };
  }

  #afterEdit(edit: PatchEdit | MessageEdit, machine: string): void {
    const notice = edit.result || (edit.isUncertain ? UNCERTAIN : '');
    if (notice === '') return;
    const isDeleted = edit instanceof PatchEdit && edit.value === undefined && edit.result !== '';
    if (isDeleted && edit.path === fragment().get('path')) {
      location.hash = machineLink(machine, { path: edit.path.split('/').slice(0, -1).join('/') });
    } else void this.#shown?.panel.pager?.reload();
    this.#parts.redraw();
    if (this.#shown !== undefined) this.#shown.notice = notice;
    this.#parts.redraw();
    focus('.notice');
  }
}

function focus(selector: string): void {
  document.querySelector<HTMLElement>(selector)?.focus();
}
