// Fetches the view of keys, locks or jobs that the page shows, and refreshes it while it is shown.
import { textStart } from '../../../lib/clip.ts';
import type { KeysView, LocksView } from '../../messages.ts';
import { fetchWithToken } from './fetch-with-token.ts';

const REFRESH_MS = 2000;
/** The pause, as a multiple of the duration of the last request. It bounds the member's load. */
const PAUSE_TIMES = 20;
const TIMEOUT_MS = 10_000;

export interface LoadedView<V = KeysView | LocksView> {
  readonly view?: V | undefined;
  /** Why the last request failed. */
  readonly error?: string;
  /** True if the error says nothing about the view, so that the one before it may stay. */
  readonly isPassing?: boolean;
}

/** It never rejects. */
export type LoadView<V = KeysView | LocksView> = (url: string) => Promise<LoadedView<V>>;

export class ViewLoader<V = KeysView | LocksView> {
  readonly #source: LoadView<V>;
  readonly #onLoaded: () => void;
  #shown = { url: '' };
  #loaded: LoadedView<V> = {};
  #isLoading = false;
  #dueMs = 0;

  constructor(source: LoadView<V>, onLoaded: () => void) {
    this.#source = source;
    this.#onLoaded = onLoaded;
  }

  /** Returns what is known of this URL, and starts a request if one is due. */
  read(url: string): LoadedView<V> {
    if (url !== this.#shown.url) {
      this.#shown = { url };
      this.#loaded = {};
      this.#dueMs = 0;
    }
    if (!this.#isLoading && performance.now() >= this.#dueMs) void this.#load();
    return this.#loaded;
  }

  /** Drops the view, and the response that is on its way: a write or another token has come. */
  forget(): void {
    this.#shown = { url: '' };
  }

  async #load(): Promise<void> {
    const shown = this.#shown;
    this.#isLoading = true;
    const beganMs = performance.now();
    const loaded = await this.#source(shown.url);
    this.#isLoading = false;
    if (shown === this.#shown) {
      const { error, isPassing } = loaded;
      const { view } = this.#loaded;
      const nowMs = performance.now();
      const pauseMs = error === undefined ? PAUSE_TIMES * (nowMs - beganMs) : 0;
      this.#loaded = isPassing && view ? { view, error: `${error} This may be old.` } : loaded;
      this.#dueMs = nowMs + Math.max(REFRESH_MS, pauseMs);
    }
    this.#onLoaded();
  }
}

/** Loads views from the inspector itself. */
export function inspectorViews<V = KeysView | LocksView>(token: () => string): LoadView<V> {
  return async (url) => {
    try {
      const response = await fetchWithToken(url, token(), {
        signal: AbortSignal.timeout(TIMEOUT_MS),
      });
      if (response.ok) return { view: await response.json() };
      return { error: textStart(await response.text(), 200) || 'The request was refused.' };
    } catch {
      return { error: 'The member does not answer.', isPassing: true };
    }
  };
}
