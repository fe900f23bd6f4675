// The keys tab of a page that may edit: the buttons in its views, and the dialog that they open.

import { printable } from '../../../errors.ts';
import type { KeysView, LocksView, VersionSample } from '../../messages.ts';
import { html, type TemplateResult } from '../html.ts';
import { browser } from '../keys-tabs.ts';
import { fragment, type Settings } from '../settings.ts';
import type { Tab } from '../tabs.ts';
import { ViewLoader } from '../view-loader.ts';
import { loadKeysView } from './api-views.ts';
import { EditDialog } from './dialog.ts';
import type { EditParts } from './edit.ts';
import { EditorAccount } from './editor-account.ts';
import { KeyEdit, type KeyIntent } from './key-edit.ts';
import { NamespaceUndo } from './namespace-undo.ts';
import type { ApiError } from './send-request.ts';
import { signInForm } from './sign-in-form.ts';

const UNCERTAIN = 'It is not known whether your write was applied. The history will show it.';

export class Editor {
  readonly account: EditorAccount;
  readonly #redraw: () => void;
  readonly #loader: ViewLoader;
  readonly #parts: EditParts;
  #dialog: EditDialog | undefined;
  /** The result of the last edit, and the fragment of the view that shows it. */
  #notice = { text: '', hash: '' };

  /** `url` ends with `/v1/`. */
  constructor(url: string, settings: Settings, redraw: () => void) {
    const account = new EditorAccount(url, settings, () => {
      this.#loader.forget();
      this.#dialog?.draw();
      redraw();
    });
    const load = (path: string) =>
      loadKeysView(account.api, new URLSearchParams(path.slice(path.indexOf('?')))).then(
        (view) => ({ view }),
        (error: ApiError) => ({ error: printable(error.message), isPassing: error.isUnknown }),
      );
    this.account = account;
    this.#redraw = redraw;
    this.#loader = new ViewLoader(load, redraw);
    const author = () => account.owner?.name;
    this.#parts = { api: account.api, author, onChange: () => this.#dialog?.draw() };
    void account.signIn(settings.editToken);
  }

  /** Until somebody has signed in, the tab shows `readOnly`, if the inspector serves that. */
  tab(isOpen: boolean, readOnly: Tab | undefined): Tab {
    const tab = { title: 'Keys', alarms: 0, body: html`` };
    if (!isOpen) return tab;
    if (this.account.owner === undefined) {
      const form = signInForm(this.account, 'To edit keys, enter a token', this.#redraw);
      return { ...tab, body: html`${form}${readOnly?.body}` };
    }
    if (this.#notice.hash !== location.hash) this.#notice = { text: '', hash: '' };
    const place = fragment();
    const mayWrite = this.account.mayWriteIn(place.get('namespace') ?? '');
    const body = browser('Keys', this.#loader, this.#redraw, {
      tools: (view) => html`${mayWrite ? this.#tools(view, place) : ''}
        <p class="notice" role="status" tabindex="-1">${this.#notice.text}</p>`,
      versionAction: mayWrite ? (version) => this.#rollBack(version, place) : undefined,
    });
    return { ...tab, body };
  }

  #tools(view: KeysView | LocksView | undefined, place: URLSearchParams): TemplateResult {
    const namespace = place.get('namespace');
    const prefix = place.get('prefix') ?? '';
    const open = (kind: 'create' | 'change' | 'delete') => () => this.#editKey({ kind }, place);
    if (place.has('key')) {
      const isLatest = view?.view === 'key' && !place.has('after');
      const isGone = isLatest && view.items[0]?.bytes === undefined;
      return html`<p class="tools"><button class="primary" @click=${open('change')}
        >${isGone ? 'Create' : 'Edit'}</button>
        <button ?hidden=${isGone} @click=${open('delete')}>Delete</button></p>`;
    }
    const undo = () => this.#open(new NamespaceUndo(this.#parts, namespace ?? '', prefix));
    return html`<p class="tools"><button class="primary" @click=${open('create')}>New key</button>
      <button ?hidden=${namespace === null} @click=${undo}>Undo to a revision</button></p>`;
  }

  #rollBack({ version }: VersionSample, place: URLSearchParams): TemplateResult {
    return html`<button aria-label="Roll back to version ${version}"
      @click=${() => this.#editKey({ kind: 'rollback', version }, place)}>Roll back</button>`;
  }

  #editKey(intent: KeyIntent, place: URLSearchParams): void {
    const name = { namespace: place.get('namespace') ?? '', key: place.get('key') ?? '' };
    this.#open(new KeyEdit(this.#parts, intent, name));
  }

  #open(edit: KeyEdit | NamespaceUndo): void {
    this.#dialog ??= new EditDialog(edit, this.account, () => {
      this.#dialog = undefined;
      const text = edit.result || (edit.isUncertain ? UNCERTAIN : '');
      if (text === '') return;
      const place = edit instanceof KeyEdit ? edit.name : { namespace: edit.namespace };
      location.hash = `${new URLSearchParams({ tab: 'Keys', ...place })}`;
      this.#notice = { text, hash: location.hash };
      this.#loader.forget();
      this.#redraw();
      document.querySelector<HTMLElement>('.notice')?.focus();
    });
  }
}
