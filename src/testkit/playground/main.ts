// The playground: the page of the inspector, over a cluster that runs in the browser.
import { html, render, type TemplateResult } from 'lit-html';
import { FORMAT } from '../../inspector/messages.ts';
import { banner } from '../../inspector/page/cluster/banner.ts';
import { feed } from '../../inspector/page/cluster/feed.ts';
import { lanes } from '../../inspector/page/cluster/lanes.ts';
import { type Chosen, ring } from '../../inspector/page/cluster/ring.ts';
import { storiesOf } from '../../inspector/page/cluster/stories.ts';
import { type PageClusterView, viewOf } from '../../inspector/page/cluster/view.ts';
import { PageModel } from '../../inspector/page/data/model.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import { type PlaygroundRun, readRun, writeRun } from './address.ts';
import { storiesOfDeeds, storiesOfDrops } from './deeds.ts';
import { drawFlight, LEGEND } from './flights.ts';
import { judgePartitions, withPartitions } from './partitions.ts';
import { TALES, type Tale } from './tales.ts';
import { type ActName, LONGEST_MS, World } from './world.ts';

const SAMPLE_MS = 250;
/** Without a graphics card, 25 frames a second take more than a tenth of a core. */
const FRAME_MS = SAMPLE_MS / 4;
/** A page that was not drawn for a while does not make up for it. */
const LONGEST_FRAME_MS = 200;
const BACK_MS = 500;
const STEP_MS = 100;
/** So much time after the last step of a run can be seen in advance. */
const REST_MS = 8000;
const STORIES = 8;
const SPAN_MS = 30_000;
/** Entries at the end of each log, so that they also fit a telephone. */
const CELLS = 18;
/** Simulated time begins at midnight, so that the times on the page are easy to read. */
const MIDNIGHT_MS = new Date(2000, 0, 1).getTime();
const SOURCE = 'playground';
const OWN =
  'Here you decide what happens: choose a member, then stop it, cut it off or mute it. The ' +
  'address of this page holds the run.';

/** A cluster to which nothing happens by itself, and another one each time. */
function ownRun(): PlaygroundRun {
  return { seed: Math.ceil(Math.random() * 9999), acts: [] };
}

class Playground {
  readonly #app: HTMLElement;
  readonly #ring = document.createElement('div');
  #run: PlaygroundRun = ownRun();
  #tale: Tale | undefined;
  #world = new World(this.#run);
  #model = new PageModel();
  /** The end of the slider: the run is known up to there. */
  #endMs = 0;
  #isRunning = true;
  #chosen: string | undefined;
  /** What is wrong with the address. */
  #problem = '';

  constructor(app: HTMLElement) {
    this.#app = app;
    app.replaceChildren();
    this.#open();
    addEventListener('hashchange', () => this.#open());
    let lastMs = performance.now();
    setInterval(() => {
      const nowMs = performance.now();
      const passedMs = Math.min(nowMs - lastMs, LONGEST_FRAME_MS);
      lastMs = nowMs;
      if (this.#isRunning && !document.hidden) this.#goTo(this.#world.nowMs + passedMs, true);
    }, FRAME_MS);
  }

  /** Begins the run in the address, or else the first story. */
  #open(): void {
    this.#problem = '';
    let run: PlaygroundRun | undefined;
    try {
      run = readRun(location.hash);
    } catch (error) {
      this.#problem = `This link cannot be shown: ${messageOf(error)}.`;
    }
    this.#begin(run ?? TALES[0] ?? ownRun());
  }

  #begin(run: PlaygroundRun): void {
    const { acts, atMs, seed } = run;
    this.#run = { seed, acts };
    const address = writeRun(this.#run);
    this.#tale = TALES.find((tale) => writeRun({ seed: tale.seed, acts: tale.acts }) === address);
    const steps = [...acts, ...(this.#tale?.scenes ?? [])].map((step) => step.atMs);
    this.#endMs = Math.min(Math.max(0, ...steps) + REST_MS, LONGEST_MS);
    this.#isRunning = atMs === undefined;
    this.#restart();
    this.#goTo(atMs ?? 1);
  }

  #restart(): void {
    this.#world = new World(this.#run);
    this.#model = new PageModel();
    const members = this.#world.members.map(({ id }) => id);
    const nothing = { pages: {}, actions: [], history: {}, happened: [] };
    this.#model.listen(SOURCE, members, MIDNIGHT_MS);
    this.#model.hello(SOURCE, { format: FORMAT, nowMs: 0, members, ...nothing }, MIDNIGHT_MS);
  }

  /** Nothing was kept of earlier moments: the world runs to them again. */
  #goTo(wantedMs: number, isFrame = false): void {
    const atMs = Math.min(Math.max(0, wantedMs), LONGEST_MS);
    if (atMs < this.#world.nowMs) this.#restart();
    const first = (Math.floor(this.#world.nowMs / SAMPLE_MS) + 1) * SAMPLE_MS;
    for (let nextMs = first; nextMs <= atMs; nextMs += SAMPLE_MS) this.#runTo(nextMs);
    this.#runTo(atMs);
    this.#endMs = Math.max(this.#endMs, atMs);
    if (atMs === LONGEST_MS) this.#isRunning = false;
    // Between two samples only the messages move. Drawing the rest costs half as much again.
    if (isFrame && this.#isRunning && atMs < first) this.#drawRing();
    else this.#draw();
  }

  #runTo(atMs: number): void {
    this.#world.runUntil(atMs);
    for (const sample of this.#world.samples()) {
      this.#model.sample(SOURCE, sample, MIDNIGHT_MS + atMs);
    }
  }

  /** What is done at a moment of the past makes another future, and the old one is gone. */
  #act(name: ActName, member: string): void {
    const atMs = Math.ceil(this.#world.nowMs) + 1;
    if (atMs > LONGEST_MS) return;
    const before = this.#run.acts.filter((act) => act.atMs < atMs);
    this.#run = { ...this.#run, acts: [...before, { atMs, name, member }] };
    this.#endMs = atMs;
    this.#tale = undefined;
    this.#restart();
    this.#goTo(atMs + 1);
    this.#save();
  }

  #hold(atMs: number): void {
    this.#isRunning = false;
    this.#goTo(atMs);
  }

  /** The address leads to this run, and to this moment of it while it is paused. */
  #save(): void {
    this.#problem = '';
    const atMs = this.#isRunning ? undefined : this.#world.nowMs;
    history.replaceState(undefined, '', writeRun({ ...this.#run, atMs }));
  }

  #then(change: () => void): void {
    change();
    this.#save();
    this.#draw();
  }

  /** Returns what it shows. */
  #drawRing(): { readonly view: PageClusterView; readonly chosen: Chosen } {
    const view = withPartitions(viewOf(this.#model, MIDNIGHT_MS + this.#world.nowMs), this.#world);
    const choose = (id: string): void => {
      this.#chosen = id;
      this.#draw();
    };
    const chosen = { id: this.#chosen ?? view.leader, choose };
    const flights = this.#world.flights.map((flight) => drawFlight(flight, this.#world, view));
    render(ring(view, chosen, flights), this.#ring);
    return { view, chosen };
  }

  #draw(): void {
    const { chosen, view } = this.#drawRing();
    const momentsOf = (id: string) => this.#model.known(id).moments;
    const stories = [
      ...storiesOf(this.#world.happened, STORIES),
      ...storiesOfDeeds(this.#world.deeds),
      ...storiesOfDrops(this.#world.drops),
    ];
    const latest = stories.sort((a, b) => b.atMs - a.atMs).slice(0, STORIES);
    const { home } = this.#app.dataset;
    render(
      html`<header><h1>coxswain <span>playground</span></h1>
          ${home === undefined ? '' : html`<a href=${home}>Inspector</a>`}</header>
        <p class="intro">Five members run in this page, on the Raft code of production and a hundred
          times slower. Follow a story, or do what you like.</p>
        ${this.#tales()}${this.#scene()}${this.#controls()}${banner(judgePartitions(view))}
        <section class="cluster">
          <div>${this.#ring}${this.#buttons(chosen.id)}</div>
          ${lanes({ view, momentsOf, spanMs: SPAN_MS, chosen, cells: CELLS })}${LEGEND}</section>
        ${feed(
          latest.map((story) => ({ ...story, atMs: MIDNIGHT_MS + story.atMs })),
          () => '',
        )}`,
      this.#app,
    );
  }

  #tales(): TemplateResult {
    const button = (name: string, tale: Tale | undefined): TemplateResult => {
      const start = (): void => this.#then(() => this.#begin(tale ?? ownRun()));
      return html`<button aria-pressed=${tale === this.#tale} @click=${start}>${name}</button>`;
    };
    return html`<nav class="tales" aria-label="Stories">${TALES.map((tale) => {
      return button(tale.name, tale);
    })}${button('Your own', undefined)}</nav>`;
  }

  /** The step of the story that is shown, and a way to the next one. */
  #scene(): TemplateResult {
    const { nowMs } = this.#world;
    const scenes = this.#tale?.scenes ?? [];
    const next = scenes.find(({ atMs }) => atMs > nowMs);
    const go = (): void => {
      this.#then(() => {
        this.#isRunning = true;
        if (next !== undefined) this.#goTo(next.atMs);
        else
          this.#begin(
            TALES[TALES.findIndex(({ name }) => name === this.#tale?.name) + 1] ?? ownRun(),
          );
      });
    };
    const text = scenes.findLast(({ atMs }) => atMs <= nowMs)?.text ?? OWN;
    const where = next === undefined ? 'story' : 'step';
    const button = html`<button @click=${go}>Next ${where}</button>`;
    return html`<p class="scene"><span>${this.#problem} ${text}</span>
      ${this.#tale === undefined ? '' : button}</p>`;
  }

  #controls(): TemplateResult {
    const { nowMs } = this.#world;
    const toggle = (): void => {
      this.#then(() => {
        this.#isRunning = !this.#isRunning && nowMs < LONGEST_MS;
      });
    };
    const slide = (event: Event): void => {
      this.#hold(Number((event.target as HTMLInputElement).value));
    };
    const seconds = `${(nowMs / 1000).toFixed(1)} s`;
    return html`<div class="time">
      <button @click=${toggle}>${this.#isRunning ? 'Pause' : 'Run'}</button>
      <button @click=${() => this.#then(() => this.#hold(nowMs - BACK_MS))}>Back</button>
      <button @click=${() => this.#then(() => this.#hold(nowMs + STEP_MS))}>Forward</button>
      <input type="range" aria-label="Time" aria-valuetext=${seconds} min="0"
        max=${Math.ceil(this.#endMs)} step="50" .value=${String(nowMs)} @input=${slide}
        @change=${() => this.#save()}>
      <span class="now">${seconds}</span></div>`;
  }

  #buttons(id: string | undefined): TemplateResult {
    const world = this.#world;
    const button = (name: ActName, text: string, of: string): TemplateResult => {
      return html`<button @click=${() => this.#act(name, of)}>${text}</button>`;
    };
    // The banner asks for these, whichever member is chosen.
    const repairs = world.members
      .filter((each) => each.id !== id)
      .map(
        ({ id: of, up }) => html`${up ? '' : button('start', `Start ${of}`, of)}
        ${world.isCut(of) ? button('connect', `Connect ${of}`, of) : ''}`,
      );
    const member = world.members.find((each) => each.id === id);
    if (id === undefined || member === undefined) {
      return html`<p class="actions">Choose a member. ${repairs}</p>`;
    }
    const writer = member.up && member.state.role === 'leader' ? id : 'leader';
    const isCut = world.isCut(id);
    return html`<p class="actions">${button('write', 'Write', writer)}
      ${member.up ? button('stop', `Stop ${id}`, id) : button('start', `Start ${id}`, id)}
      ${isCut ? button('connect', `Connect ${id}`, id) : button('cut off', `Cut off ${id}`, id)}
      ${isCut ? '' : button('mute', `Mute ${id}`, id)} ${repairs}</p>`;
  }
}

const app = document.querySelector<HTMLElement>('#app');
if (app !== null) new Playground(app);
