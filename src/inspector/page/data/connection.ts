// The event stream from one inspector. It reconnects whenever the stream ends.
import { textStart } from '../../../lib/clip.ts';
import { FORMAT, type InspectorHello } from '../../messages.ts';
import { fetchWithToken } from './fetch-with-token.ts';
import type { PageModel } from './model.ts';
import { readEvents } from './read-events.ts';

const RETRY_MS = 1000;
const MAX_REASON = 200;
/** A live stream is never silent for this long. */
const DEAD_MS = 5000;

export interface ConnectionParts {
  /** The URL of the inspector; ends with a slash. */
  readonly url: string;
  readonly model: PageModel;
  readonly token: () => string;
  readonly onHello: (hello: InspectorHello) => void;
  /** Called after an event that should be drawn at once. */
  readonly onUrgent: () => void;
  readonly onRefused: () => void;
  /** The inspector has accepted the token, and says why it has no stream for this page. */
  readonly onUnavailable: (reason: string) => void;
}

export class StreamConnection {
  readonly #parts: ConnectionParts;
  #abort = new AbortController();
  #members: readonly string[];

  constructor(parts: ConnectionParts, members: readonly string[]) {
    this.#parts = parts;
    this.#members = members;
  }

  start(): void {
    this.#abort.abort();
    this.#abort = new AbortController();
    this.#parts.model.listen(this.#parts.url, this.#members, Date.now());
    void this.#run(this.#abort.signal);
  }

  stop(): void {
    this.#abort.abort();
  }

  async #run(signal: AbortSignal): Promise<void> {
    while (!signal.aborted) {
      const isRefused = await this.#read(signal).catch(() => false);
      if (isRefused && !signal.aborted) {
        this.#parts.onRefused();
        return;
      }
      await new Promise((resolve) => setTimeout(resolve, RETRY_MS));
    }
  }

  /** Returns true if the inspector requires a token, or has rejected this one. */
  async #read(until: AbortSignal): Promise<boolean> {
    const { token, url } = this.#parts;
    const dead = new AbortController();
    let timer = setTimeout(() => dead.abort(), DEAD_MS);
    try {
      const response = await fetchWithToken(`${url}events`, token(), {
        credentials: 'include',
        signal: AbortSignal.any([until, dead.signal]),
      });
      if (response.status === 401) return true;
      const isText = response.headers.get('content-type')?.startsWith('text/plain');
      if (response.status === 503 && isText) {
        this.#parts.onUnavailable(textStart(await response.text(), MAX_REASON).trim());
      }
      if (!response.ok || response.body === null) return false;
      for await (const { data, name } of readEvents(response.body)) {
        clearTimeout(timer);
        timer = setTimeout(() => dead.abort(), DEAD_MS);
        if (!this.#handle(name, data)) return false;
      }
      return false;
    } finally {
      clearTimeout(timer);
    }
  }

  /** Returns false for a stream that this page does not understand. */
  #handle(name: string, data: string): boolean {
    const { model, onHello, onUrgent, url } = this.#parts;
    if (name === 'hello') {
      const hello: InspectorHello = JSON.parse(data);
      if (hello.format !== FORMAT) return false;
      this.#members = hello.members;
      model.hello(url, hello, Date.now());
      onHello(hello);
      onUrgent();
    } else if (name === 'sample') model.sample(url, JSON.parse(data), Date.now());
    else if (name === 'report') {
      if (model.report(url, JSON.parse(data), Date.now())) onUrgent();
    } else if (name === 'happened') {
      model.addEvent(url, JSON.parse(data));
      onUrgent();
    }
    return true;
  }
}
