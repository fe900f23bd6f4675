// The keys tab of a page that may edit: the buttons in its views, and the dialog that they open.

import { printable } from '../../../errors.ts';
import type { KeysView, LocksView, RecentChanges, VersionSample } from '../../messages.ts';
import { type LoadedView, ViewLoader } from '../data/view-loader.ts';
import { html, type TemplateResult } from '../html.ts';
import { fragment, type Settings } from '../settings.ts';
import { changesTab, changesViews } from '../tabs/changes-tab.ts';
import { browser } from '../tabs/keys-tabs.ts';
import type { Tab } from '../tabs/tabs.ts';
import { loadKeysView } from './api-views.ts';
import { deletionForm } from './deletion-form.ts';
import { type DialogSubject, EditDialog } from './dialog.ts';
import type { DialogForm } from './dialog-form.ts';
import type { Edit, EditParts } from './edit.ts';
import { EditorAccount } from './editor-account.ts';
import { FileExport } from './file-export.ts';
import { exportForm, importForm } from './file-forms.ts';
import { FileImport } from './file-import.ts';
import { KeyEdit, type KeyIntent } from './key-edit.ts';
import { keyForm } from './key-form.ts';
import type { KeyPrefix, ReadersView } from './keys-api.ts';
import { NamespaceUndo } from './namespace-undo.ts';
import { PrefixDeletion } from './prefix-deletion.ts';
import { ignoredKeys, readersPanel } from './readers-panel.ts';
import type { ApiError } from './send-request.ts';
import { signInForm } from './sign-in-form.ts';
import { undoForm } from './undo-form.ts';

const UNCERTAIN = 'It is not known whether your write was applied. The history will show it.';

export class Editor {
  readonly account: EditorAccount;
  readonly #redraw: () => void;
  readonly #loader: ViewLoader;
  readonly #changes: ViewLoader<RecentChanges>;
  readonly #readers: ViewLoader<ReadersView>;
  readonly #parts: EditParts;
  #dialog: EditDialog | undefined;
  /** The result of the last edit, and the fragment of the view that shows it. */
  #notice = { text: '', hash: '' };

  /** `url` ends with `/v1/`. */
  constructor(url: string, settings: Settings, redraw: () => void) {
    const account = new EditorAccount(url, settings, () => {
      this.#forgetViews();
      this.#dialog?.draw();
      redraw();
    });
    const { api } = account;
    const load = (path: string) =>
      settled(loadKeysView(api, new URLSearchParams(path.slice(path.indexOf('?')))));
    const changes = changesViews((namespace, from) => api.changes({ namespace, prefix: '' }, from));
    this.account = account;
    this.#redraw = redraw;
    this.#loader = new ViewLoader(load, redraw);
    this.#changes = new ViewLoader(changes, redraw);
    this.#readers = new ViewLoader((namespace) => settled(api.readers(namespace)), redraw);
    const author = () => account.owner?.name;
    this.#parts = { api, author, onChange: () => this.drawDialog() };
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
    const namespace = place.get('namespace') ?? '';
    const mayWrite = this.account.mayWriteIn(namespace);
    const tools = (view: KeysView | LocksView | undefined) => {
      if (!place.has('key')) return this.#listTools(place, mayWrite);
      return mayWrite ? this.#keyTools(view, place) : '';
    };
    const body = browser('Keys', this.#loader, this.#redraw, {
      tools: (view, hasFailed) => html`${tools(view)}
        ${namespace && !hasFailed ? readersPanel(this.#readers.read(namespace)) : ''}
        <p class="notice" role="status" tabindex="-1">${this.#notice.text}</p>`,
      ignoredKeys: namespace ? ignoredKeys(this.#readers.read(namespace)) : [],
      versionAction: mayWrite ? (version) => this.#rollBack(version, place) : undefined,
    });
    return { ...tab, body };
  }

  /** Call it only while somebody is signed in. */
  changesTab(): Tab {
    const action = (namespace: string, revision: number) => {
      if (!this.account.mayWriteIn(namespace)) return '';
      const open = () => {
        const undo = new NamespaceUndo(this.#parts, namespace, '');
        undo.revision = `${revision}`;
        this.#open(undo, () => undoForm(undo));
      };
      return html`<button aria-label="Undo ${namespace} to revision ${revision}"
        @click=${open}>Undo</button>`;
    };
    return changesTab(this.#changes, this.account.mayWriteIn() ? action : undefined);
  }

  /** Opens the dialog, unless one is open. `onClosed` is called however the edit ends. */
  openDialog(subject: DialogSubject, onClosed: () => void): void {
    this.#dialog ??= new EditDialog(subject, this.account, () => {
      this.#dialog = undefined;
      onClosed();
    });
  }

  drawDialog(): void {
    this.#dialog?.draw();
  }

  #forgetViews(): void {
    for (const loader of [this.#loader, this.#changes, this.#readers]) loader.forget();
  }

  #keyTools(view: KeysView | LocksView | undefined, place: URLSearchParams): TemplateResult {
    const open = (kind: 'change' | 'delete') => () => this.#editKey({ kind }, place);
    const isLatest = view?.view === 'key' && !place.has('after');
    const isGone = isLatest && view.items[0]?.bytes === undefined;
    return html`<p class="tools"><button class="primary" @click=${open('change')}
      >${isGone ? 'Create' : 'Edit'}</button>
      <button ?hidden=${isGone} @click=${open('delete')}>Delete</button></p>`;
  }

  #listTools(place: URLSearchParams, mayWrite: boolean): TemplateResult {
    const namespace = place.get('namespace') ?? '';
    const isInside = namespace !== '';
    // Outside a namespace, the prefix is one of namespaces.
    const prefix = isInside ? (place.get('prefix') ?? '') : '';
    const button = <E extends Edit & KeyPrefix>(
      label: string,
      isShown: boolean,
      Kind: new (parts: EditParts, namespace: string, prefix: string) => E,
      form: (edit: E) => DialogForm,
    ) => {
      const open = () => {
        const edit = new Kind(this.#parts, namespace, prefix);
        this.#open(edit, () => form(edit));
      };
      return isShown ? html`<button @click=${open}>${label}</button>` : '';
    };
    // A deletion goes by the prefix, and would include keys that the search hides.
    const mayDelete = mayWrite && isInside && !place.has('search');
    const changes = new URLSearchParams({ tab: 'Changes', namespace });
    const deletion = prefix === '' ? 'Delete namespace' : 'Delete these keys';
    return html`<p class="tools" ?hidden=${!mayWrite && !isInside}>
      <button class="primary" ?hidden=${!mayWrite}
        @click=${() => this.#editKey({ kind: 'create' }, place)}>New key</button>
      ${button('Import', mayWrite, FileImport, importForm)}
      ${button('Export', isInside, FileExport, exportForm)}
      ${button('Undo', mayWrite && isInside, NamespaceUndo, undoForm)}
      ${button(deletion, mayDelete, PrefixDeletion, deletionForm)}
      <a ?hidden=${!isInside} href="#${changes}">Recent changes</a></p>`;
  }

  #rollBack({ version }: VersionSample, place: URLSearchParams): TemplateResult {
    return html`<button aria-label="Roll back to version ${version}"
      @click=${() => this.#editKey({ kind: 'rollback', version }, place)}>Roll back</button>`;
  }

  #editKey(intent: KeyIntent, place: URLSearchParams): void {
    const name = { namespace: place.get('namespace') ?? '', key: place.get('key') ?? '' };
    const edit = new KeyEdit(this.#parts, intent, name);
    this.#open(edit, (field) => keyForm(edit, field));
  }

  #open(edit: Edit & { readonly namespace: string }, form: DialogSubject['form']): void {
    const { account } = this;
    const isReading = edit instanceof FileExport;
    const hasRight = () =>
      isReading
        ? account.owner !== undefined
        : account.mayWriteIn(edit.problem === '' ? '' : edit.namespace);
    this.openDialog({ edit, form, hasRight }, () => {
      const text = edit.result || (edit.isUncertain ? UNCERTAIN : '');
      if (text === '') return;
      const place = edit instanceof KeyEdit ? edit.name : { namespace: edit.namespace };
      if (!isReading) location.hash = `${new URLSearchParams({ tab: 'Keys', ...place })}`;
      this.#notice = { text, hash: location.hash };
      this.#forgetViews();
      this.#redraw();
      document.querySelector<HTMLElement>('.notice')?.focus();
    });
  }
}

function settled<V>(loading: Promise<V>): Promise<LoadedView<V>> {
  return loading.then(
    (view) => ({ view }),
    (error: ApiError) => ({ error: printable(error.message), isPassing: error.isUnknown }),
  );
}
