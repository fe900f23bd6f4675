// The page's entry point: reads the event streams, and renders one template.
import { render } from 'lit-html';
import { printable } from '../../errors.ts';
import type { InspectorHello, JobsView, MachineDataAccess } from '../messages.ts';
import { banner } from './cluster/banner.ts';
import { charts } from './cluster/charts.ts';
import { detail } from './cluster/detail.ts';
import { feed } from './cluster/feed.ts';
import { judge, type PageVerdict } from './cluster/judge.ts';
import { lanes } from './cluster/lanes.ts';
import { includeMachines } from './cluster/machine-verdict.ts';
import { reportOf } from './cluster/report.ts';
import { ring } from './cluster/ring.ts';
import { storiesOf } from './cluster/stories.ts';
import { viewOf } from './cluster/view.ts';
import { StreamConnection } from './data/connection.ts';
import { fetchWithToken } from './data/fetch-with-token.ts';
import { LONGEST_MS, PageModel } from './data/model.ts';
import { inspectorViews, ViewLoader } from './data/view-loader.ts';
import { Editor } from './edit/editor.ts';
import { tokenIn } from './edit/sign-in-form.ts';
import { zone } from './format.ts';
import { html, type TemplateResult } from './html.ts';
import { MachineBrowser, NEEDS_ADMIN } from './machines/machine-browser.ts';
import { Settings } from './settings.ts';
import { changesTab, inspectorChanges } from './tabs/changes-tab.ts';
import { jobsTab } from './tabs/jobs-tab.ts';
import { keysTabs } from './tabs/keys-tabs.ts';
import { machinesOf, type Tab, tabsOf } from './tabs/tabs.ts';

const DRAW_MS = 500;
/**
 * A hidden page closes its streams after this time. Browsers open only six connections to a server,
 * so a seventh tab stays blank for up to this long.
 */
const HIDDEN_MS = 5000;
const SHORT_MS = 120_000;
const MAX_STORIES = 10;
/** How long a button waits for the second, confirming press. */
const CONFIRM_MS = 5000;
const RETRYING = 'This page keeps trying.';
const ADMINS_ONLY = "If tokens have permissions, this page needs an admin's token.";

class InspectorPage {
  readonly #app: HTMLElement;
  /** The form for the token. It never changes, so it is in index.html. */
  readonly #tokenForm = document.querySelector('form') as HTMLFormElement;
  readonly #cause = this.#tokenForm.querySelector('span') as HTMLElement;
  readonly #model = new PageModel();
  readonly #settings = new Settings();
  readonly #connections = new Map<string, StreamConnection>();
  readonly #home = new URL('.', location.href).href;
  readonly #loader = new ViewLoader(
    inspectorViews(() => this.#settings.token),
    () => this.#draw(),
  );
  readonly #jobs = new ViewLoader<JobsView>(
    inspectorViews(() => this.#settings.token),
    () => this.#draw(),
  );
  readonly #changes = new ViewLoader(
    inspectorChanges(() => this.#settings.token),
    () => this.#draw(),
  );
  /** Undefined unless the host allows editing. */
  readonly #editor: Editor | undefined;
  /** Undefined unless the member has custom machines. */
  readonly #machines: MachineBrowser | undefined;
  #actions: readonly string[] = [];
  #hasKeys = false;
  #isRefused = false;
  /** The token that an inspector has refused last. */
  #wrongToken = '';
  /** Why the inspector at this address has no stream for this page. */
  #unavailable: PageVerdict | undefined;
  #isCopied = false;
  /** The button that was pressed once. */
  #pending = '';
  #hidden: ReturnType<typeof setTimeout> | undefined;

  constructor(app: HTMLElement) {
    this.#app = app;
    app.replaceChildren();
    const { api, machines } = app.dataset;
    const { href: url } = new URL(decodeURIComponent(api ?? '../v1/'), this.#home);
    const settings = this.#settings;
    const redraw = () => this.#draw();
    if (api !== undefined) this.#editor = new Editor(url, settings, redraw);
    if (machines !== undefined) {
      const access = machines as MachineDataAccess;
      this.#machines = new MachineBrowser({ url, access, settings, editor: this.#editor, redraw });
    }
    this.#tokenForm.addEventListener('submit', (event) => {
      event.preventDefault();
      this.#signIn(tokenIn(this.#tokenForm['token']));
    });
    this.#connect(this.#home, []);
    setInterval(() => {
      // A hidden page is not drawn, and drawing faster would not help a reader.
      if (!document.hidden) this.#draw();
    }, DRAW_MS);
    addEventListener('hashchange', () => this.#draw());
    document.addEventListener('visibilitychange', () => this.#hide());
    // A tab that is opened in the background gets no such event.
    if (document.hidden) this.#hide();
    this.#draw();
  }

  #signIn(token: string): void {
    this.#wrongToken = '';
    this.#settings.token = token;
    void this.#editor?.account.signIn(token);
    this.#restart();
  }

  /** Loading the page again also forgets all that it has been sent. */
  #signOut(): void {
    this.#settings.token = '';
    this.#settings.editToken = '';
    location.reload();
  }

  #connect(url: string, members: readonly string[]): void {
    const connection = new StreamConnection(
      {
        url,
        model: this.#model,
        token: () => this.#settings.token,
        onHello: (hello) => this.#onHello(url, hello),
        onUrgent: () => {
          if (!document.hidden) this.#draw();
        },
        onRefused: () => {
          this.#isRefused = true;
          this.#wrongToken = this.#settings.token;
          const account = this.#editor?.account;
          // The token may have been demoted.
          if (account?.owner?.may === 'admin') account.check();
          this.#draw();
        },
        onUnavailable: (text) => {
          if (url !== this.#home) return;
          this.#isRefused = false;
          this.#unavailable = { level: 'unknown', title: 'No data', text, todo: RETRYING };
        },
      },
      members,
    );
    this.#connections.set(url, connection);
    connection.start();
  }

  /** Also connects to the inspectors of the other members. */
  #onHello(from: string, { actions, hasKeys = false, members, pages }: InspectorHello): void {
    this.#isRefused = false;
    if (from === this.#home) {
      this.#unavailable = undefined;
      this.#actions = actions;
      this.#hasKeys = hasKeys;
    }
    const heard = new Set([...members, ...this.#model.expected().keys()]);
    for (const [id, address] of Object.entries(pages)) {
      if (heard.has(id)) continue;
      const { href } = new URL(address.replace(/\/?$/, '/'), from);
      if (!this.#connections.has(href)) this.#connect(href, [id]);
    }
  }

  #hide(): void {
    clearTimeout(this.#hidden);
    if (document.hidden) {
      this.#hidden = setTimeout(() => {
        this.#hidden = undefined;
        for (const connection of this.#connections.values()) connection.stop();
      }, HIDDEN_MS);
      return;
    }
    if (this.#hidden === undefined) this.#restart();
    this.#draw();
  }

  #restart(): void {
    for (const connection of this.#connections.values()) connection.start();
  }

  #draw(): void {
    const editor = this.#editor;
    const { editToken, token } = this.#settings;
    if (this.#isRefused || this.#settings.tab !== 'Machines') this.#machines?.close();
    if (this.#isRefused && editor?.account.owner !== undefined) {
      // The editor has been given a newer token, which the inspector may accept too.
      if (token !== editToken) {
        this.#settings.token = editToken;
        this.#restart();
      } else if (token === this.#wrongToken) {
        this.#drawKeysOnly(editor);
        return;
      }
    }
    const { isChecking = false, owner } = editor?.account ?? {};
    const isWrong = token !== '' && token === this.#wrongToken && !isChecking && !owner;
    this.#tokenForm.classList.toggle('wrong', isWrong);
    // `/v1/` also refuses a good token that has come without TLS, and says so.
    const cause = printable(editor?.account.problem ?? ADMINS_ONLY);
    if (this.#cause.textContent !== cause) this.#cause.textContent = cause;
    this.#drawCluster();
  }

  /** A token that is not an admin's shows its keys, and nothing about the cluster. */
  #drawKeysOnly(editor: Editor): void {
    const isKeys = this.#settings.tab !== 'Changes';
    const tabs = [editor.tab(isKeys, undefined), editor.changesTab()] as const;
    const { body, title } = tabs[isKeys ? 0 : 1];
    document.title = `coxswain – ${title}`;
    const header = html`<header><h1>coxswain</h1>${this.#account()}${this.#themeButton()}</header>`;
    const isDenied = this.#machines !== undefined && this.#settings.tab === 'Machines';
    const why = isDenied ? html`<p class="warning">${NEEDS_ADMIN}</p>` : '';
    render(html`${header}${tabBar(tabs, title)}${why}${body}`, this.#app);
  }

  #drawCluster(): void {
    const { choose, chosen, isLong } = this.#settings;
    const view = viewOf(this.#model, Date.now());
    const reports = this.#model.reports(view.nowMs);
    const unavailable = view.members.some(({ isHeard }) => isHeard) ? undefined : this.#unavailable;
    const verdict = unavailable ?? includeMachines(judge(view), machinesOf(reports));
    const samples = view.members.flatMap(({ sample }) => sample ?? []);
    const cluster = samples[0]?.cluster ?? '';
    const mark = verdict.level === 'warn' || verdict.level === 'bad' ? '⚠' : '';
    document.title = printable(`${mark} ${cluster} – ${verdict.title}`);
    const happened = this.#model.happened();
    const stories = storiesOf(happened, MAX_STORIES);
    const spanMs = isLong ? LONGEST_MS : SHORT_MS;
    const momentsOf = (id: string) => this.#model.known(id).moments;
    const histories = view.members.map(({ id }) => momentsOf(id));
    // Buttons act on the leader until another member is selected: people try that first.
    const subject = chosen ?? (this.#actions.length > 0 ? view.leader : undefined);
    const member = view.members.find(({ id }) => id === subject);
    const choice = { id: chosen, choose: (id: string) => this.#then(() => choose(id)) };
    const copy = () => void this.#copy(reportOf(cluster, verdict, view, stories));
    const parts = { view, momentsOf, spanMs, chosen: choice, zone: zone(view.nowMs) };
    const tabs = [
      ...(this.#isRefused ? [] : this.#keysTabs()),
      ...(this.#hasKeys && !this.#isRefused ? [jobsTab(this.#jobs)] : []),
      ...tabsOf(reports),
    ];
    const tab = tabs.find(({ title }) => title === this.#settings.tab);
    const bar = tabBar([{ title: 'Cluster', alarms: mark }, ...tabs], tab?.title ?? 'Cluster');
    render(
      html`${this.#header(cluster, copy)}${tabs.length === 0 ? '' : bar}
      ${this.#isRefused ? this.#tokenForm : (this.#bodyOf(tab) ?? banner(verdict))}
      ${
        view.members.length === 0 || tab !== undefined
          ? ''
          : html`<section class="cluster">${ring(view, choice)}${lanes(parts)}
            ${member === undefined ? '' : detail(member, this.#buttons(member.id))}</section>
            ${charts({ view, histories, happened, spanMs })}${feed(stories)}`
      }`,
      this.#app,
    );
  }

  #bodyOf(tab: Tab | undefined): TemplateResult | undefined {
    return tab?.title === 'Machines' && this.#machines ? this.#machines.around(tab) : tab?.body;
  }

  #keysTabs(): readonly Tab[] {
    const editor = this.#editor;
    const isOpen = this.#settings.tab === 'Keys';
    // With a token, keys come only from the editor.
    const isEditing = editor?.account.owner !== undefined || editor?.account.isChecking;
    const tabs = this.#hasKeys ? keysTabs(this.#loader, () => this.#draw(), isEditing) : [];
    const [readOnly, locks] = tabs;
    const keys = editor?.tab(isOpen, readOnly) ?? readOnly;
    const changes = editor?.account.owner
      ? editor.changesTab()
      : readOnly && changesTab(this.#changes);
    return [keys, changes, locks].flatMap((tab) => tab ?? []);
  }

  #account(): TemplateResult | '' {
    const { may, name } = this.#editor?.account.owner ?? {};
    const signOut = html`<button @click=${() => this.#signOut()}>Sign out</button>`;
    if (name === undefined) return this.#settings.token === '' || this.#isRefused ? '' : signOut;
    return html`<span class="account">${name}${may === 'read' ? ' (read only)' : ''}</span>
      ${signOut}`;
  }

  #themeButton(): TemplateResult {
    const toggle = () => this.#settings.toggleTheme();
    return html`<button @click=${toggle} aria-label="Light or dark">◐</button>`;
  }

  #then(change: () => void): void {
    change();
    this.#draw();
  }

  #header(cluster: string, copy: () => void): TemplateResult {
    const { isLong } = this.#settings;
    return html`<header><h1>coxswain <span>${cluster}</span></h1>
      <button class="more" popovertarget="menu" aria-label="Menu">☰</button>
      <div id="menu" popover><a href="playground.html">Playground</a>
      <button @click=${() => this.#then(() => this.#settings.toggleSpan())}
        >Last ${isLong ? '15 min' : '2 min'}</button>
      <button @click=${copy}>${this.#isCopied ? 'Copied' : 'Copy report'}</button>
      ${this.#account()}</div>${this.#themeButton()}
    </header>`;
  }

  #buttons(member: string): TemplateResult {
    return html`<p class="actions">${this.#actions.map((action) => {
      const key = JSON.stringify([action, member]);
      const isPending = this.#pending === key;
      const text = isPending ? `Press again: ${action} ${member}` : `${action} ${member}`;
      return html`<button class=${isPending ? 'pending' : ''}
        @click=${() => this.#press(key, action, member)}>${text}</button>`;
    })}</p>`;
  }

  #press(key: string, action: string, member: string): void {
    const isSecond = this.#pending === key;
    this.#pending = isSecond ? '' : key;
    this.#draw();
    if (!isSecond) {
      setTimeout(() => {
        if (this.#pending === key) this.#pending = '';
      }, CONFIRM_MS);
      return;
    }
    const { token } = this.#settings;
    const query = new URLSearchParams({ action, member });
    fetchWithToken(`${this.#home}act?${query}`, token, { method: 'POST' }).catch(() => undefined);
  }

  async #copy(text: string): Promise<void> {
    this.#isCopied = await navigator.clipboard.writeText(text).then(
      () => true,
      () => false,
    );
    this.#draw();
    setTimeout(() => {
      this.#isCopied = false;
    }, 2000);
  }
}

function tabBar(
  tabs: readonly { readonly title: string; readonly alarms: number | string }[],
  chosen: string,
): TemplateResult {
  return html`<nav>${tabs.map(({ alarms, title }) => {
    const isChosen = title === chosen;
    return html`<a href="#tab=${title}" aria-current=${isChosen ? 'page' : 'false'}>${title}
      ${alarms ? html`<b>${alarms}</b>` : ''}</a>`;
  })}</nav>`;
}

const app = document.querySelector<HTMLElement>('#app');
if (app !== null) new InspectorPage(app);
