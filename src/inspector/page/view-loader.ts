// Fetches the view of keys or locks that the page shows, and refreshes it while it is shown.
import type { KeysView, LocksView } from '../messages.ts';

const REFRESH_MS = 2000;
/** The pause, as a multiple of the duration of the last request. It bounds the member's load. */
const PAUSE_TIMES = 20;
const TIMEOUT_MS = 10_000;

export interface LoadedView {
  readonly view?: KeysView | LocksView | undefined;
  /** Why the last request failed. The view is then that from an earlier one. */
  readonly error?: string;
}

export class ViewLoader {
  readonly #token: () => string;
  readonly #onLoaded: () => void;
  #url = '';
  #loaded: LoadedView = {};
  #isLoading = false;
  #dueMs = 0;

  constructor(token: () => string, onLoaded: () => void) {
    this.#token = token;
    this.#onLoaded = onLoaded;
  }

  /** Returns what is known of this URL, and starts a request if one is due. */
  read(url: string): LoadedView {
    if (url !== this.#url) {
      this.#url = url;
      this.#loaded = {};
      this.#dueMs = 0;
    }
    if (!this.#isLoading && performance.now() >= this.#dueMs) void this.#load(url);
    return this.#loaded;
  }

  async #load(url: string): Promise<void> {
    this.#isLoading = true;
    const beganMs = performance.now();
    const loaded = await this.#fetch(url).catch(() => {
      return { view: this.#loaded.view, error: 'The member does not answer. This may be old.' };
    });
    this.#isLoading = false;
    if (url === this.#url) {
      const nowMs = performance.now();
      const pauseMs = loaded.error === undefined ? PAUSE_TIMES * (nowMs - beganMs) : 0;
      this.#loaded = loaded;
      this.#dueMs = nowMs + Math.max(REFRESH_MS, pauseMs);
    }
    this.#onLoaded();
  }

  async #fetch(url: string): Promise<LoadedView> {
    const token = this.#token();
    const response = await fetch(url, {
      headers: token === '' ? {} : { authorization: `Bearer ${token}` },
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    if (response.ok) return { view: await response.json() };
    return { error: (await response.text()).slice(0, 200) || 'The request was refused.' };
  }
}
