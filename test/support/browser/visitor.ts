// A person who uses a page with the keyboard alone, and finds its controls by their names.
import type { Tab } from './browser.ts';

const TEXT = `(document.body?.innerText ?? '').replace(/\\s+/g, ' ').trim()`;
/** The name that a screen reader gives an element. */
const NAME = `((one) => (one.ariaLabel ?? (one.labels?.[0] ?? one).innerText ?? '').trim())`;
const CONTROLS = `[...(document.querySelector('dialog') ?? document)
  .querySelectorAll('a, button, input, select, textarea, summary')]`;
const MAX_TABS = 120;
const TIMEOUT_MS = 30_000;
const CONTROL_KEY = 2;

export class Visitor {
  readonly tab: Tab;

  constructor(tab: Tab) {
    this.tab = tab;
  }

  text(): Promise<string> {
    return this.tab.read(TEXT);
  }

  sees(words: RegExp): Promise<void> {
    return this.#until(`${words}.test(${TEXT})`, `show ${words}`);
  }

  /** Waits until the page has moved the focus to this control. */
  isAt(name: string): Promise<void> {
    return this.#until(hasFocus(name), `focus '${name}'`);
  }

  async press(name: string): Promise<void> {
    await this.#tabTo(name);
    await this.enter();
  }

  /** Toggles a checkbox. */
  async check(name: string): Promise<void> {
    await this.#tabTo(name);
    await this.tab.press(' ', 32);
  }

  /** Moves down in a list of options. */
  async choose(name: string, steps: number): Promise<void> {
    await this.#tabTo(name);
    for (let step = 0; step < steps; step++) await this.tab.press('ArrowDown', 40);
  }

  /** Replaces the text of a field. */
  async fill(name: string, text: string): Promise<void> {
    await this.#tabTo(name);
    await this.tab.press('a', 65, CONTROL_KEY);
    await this.tab.type(text);
  }

  enter(): Promise<void> {
    return this.tab.press('Enter', 13);
  }

  escape(): Promise<void> {
    return this.tab.press('Escape', 27);
  }

  async #tabTo(name: string): Promise<void> {
    const isIt = `(one) => one.checkVisibility() && ${NAME}(one) === ${JSON.stringify(name)}`;
    await this.#until(`${CONTROLS}.some(${isIt})`, `have '${name}'`);
    for (let presses = 0; presses < MAX_TABS; presses++) {
      if (await this.tab.read(hasFocus(name))) return;
      await this.tab.press('Tab', 9);
    }
    throw new Error(`the Tab key does not reach '${name}'`);
  }

  async #until(expression: string, what: string): Promise<void> {
    const limit = `Date.now() > ${Date.now() + TIMEOUT_MS}`;
    await this.tab.until(`${expression} || ${limit}`);
    if (await this.tab.read(limit)) {
      throw new Error(`the page does not ${what}. It says: ${await this.text()}`);
    }
  }
}

function hasFocus(name: string): string {
  return `document.activeElement && ${NAME}(document.activeElement) === ${JSON.stringify(name)}`;
}
