// A real browser without a window. It is driven through two pipes, so it opens no port.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { accessSync, constants, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { delimiter, join } from 'node:path';
import type { Readable, Writable } from 'node:stream';

const NAMES = ['chromium', 'chromium-browser', 'google-chrome'];

/** The path of a browser that is installed here; undefined if there is none. */
export function findBrowser(): string | undefined {
  const folders = (process.env['PATH'] ?? '').split(delimiter);
  return folders.flatMap((folder) => NAMES.map((name) => join(folder, name))).find(isProgram);
}

function isProgram(path: string): boolean {
  try {
    accessSync(path, constants.X_OK);
    return true;
  } catch {
    return false;
  }
}

type Fields = Readonly<Record<string, unknown>>;
interface Message {
  readonly id?: number;
  readonly method?: string;
  readonly sessionId?: string;
  readonly params?: Fields;
  readonly result?: Fields;
  readonly error?: { readonly message: string };
}

interface Waiting {
  readonly resolve: (result: Fields) => void;
  readonly reject: (error: Error) => void;
}

export class Browser implements AsyncDisposable {
  readonly #child: ChildProcess;
  readonly #folder: string;
  readonly #input: Writable;
  readonly #waiting = new Map<number, Waiting>();
  readonly #tabs = new Map<string, Tab>();
  #calls = 0;
  #rest = '';

  constructor(path: string) {
    this.#folder = mkdtempSync(join(tmpdir(), 'coxswain-browser-'));
    const args = [
      '--headless',
      '--no-sandbox',
      '--disable-gpu',
      '--remote-debugging-pipe',
      '--disable-background-networking',
      '--disable-component-update',
      '--disable-sync',
      '--no-first-run',
      `--user-data-dir=${this.#folder}`,
    ];
    const stdio = ['ignore', 'ignore', 'ignore', 'pipe', 'pipe'] as const;
    this.#child = spawn(path, args, { stdio: [...stdio] });
    this.#input = this.#child.stdio[3] as Writable;
    (this.#child.stdio[4] as Readable).setEncoding('utf8').on('data', (text) => this.#read(text));
    this.#child.once('exit', () => {
      for (const { reject } of this.#waiting.values()) reject(new Error('the browser has ended'));
    });
  }

  /** `script` runs in the page before its own scripts. */
  async open(url: string, size: { width: number; height: number }, script = ''): Promise<Tab> {
    const { targetId } = await this.call('Target.createTarget', { url: 'about:blank' });
    const attached = await this.call('Target.attachToTarget', { targetId, flatten: true });
    const sessionId = String(attached['sessionId']);
    const tab = new Tab((method, params) => this.call(method, params, sessionId));
    this.#tabs.set(sessionId, tab);
    await this.call('Page.addScriptToEvaluateOnNewDocument', { source: script }, sessionId);
    await tab.begin(url, size);
    return tab;
  }

  call(method: string, params: Fields = {}, sessionId?: string): Promise<Fields> {
    const id = ++this.#calls;
    return new Promise((resolve, reject) => {
      this.#waiting.set(id, { resolve, reject });
      this.#input.write(`${JSON.stringify({ id, method, params, sessionId })}\0`);
    });
  }

  async [Symbol.asyncDispose](): Promise<void> {
    const ended = once(this.#child, 'exit');
    this.call('Browser.close').catch(() => undefined);
    await ended;
    rmSync(this.#folder, { recursive: true, force: true, maxRetries: 5 });
  }

  #read(text: string): void {
    const parts = (this.#rest + text).split('\0');
    this.#rest = parts.pop() ?? '';
    for (const part of parts) this.#take(JSON.parse(part));
  }

  #take({ error, id = 0, method, params = {}, result = {}, sessionId = '' }: Message): void {
    if (method !== undefined) {
      this.#tabs.get(sessionId)?.hear(method, params);
      return;
    }
    const waiting = this.#waiting.get(id);
    this.#waiting.delete(id);
    if (error === undefined) waiting?.resolve(result);
    else waiting?.reject(new Error(error.message));
  }
}

export class Tab {
  /** What the page has written to the console, and its errors: a page that works has none. */
  readonly complaints: string[] = [];
  /** The addresses that it has asked for. */
  readonly requests: string[] = [];
  readonly #call: (method: string, params?: Fields) => Promise<Fields>;

  constructor(call: (method: string, params?: Fields) => Promise<Fields>) {
    this.#call = call;
  }

  async begin(url: string, size: { width: number; height: number }): Promise<void> {
    for (const domain of ['Page', 'Runtime', 'Log', 'Network'])
      await this.#call(`${domain}.enable`);
    const screen = { ...size, deviceScaleFactor: 1, mobile: size.width < 600 };
    await this.#call('Emulation.setDeviceMetricsOverride', screen);
    await this.#call('Page.navigate', { url });
  }

  hear(method: string, params: Fields): void {
    if (method === 'Network.requestWillBeSent') {
      const { url } = params['request'] as { readonly url: string };
      this.requests.push(url);
    } else if (method === 'Runtime.consoleAPICalled' || method === 'Runtime.exceptionThrown') {
      this.complaints.push(JSON.stringify(params));
    } else if (method === 'Log.entryAdded') {
      const { text, url = '' } = params['entry'] as {
        readonly text: string;
        readonly url?: string;
      };
      this.complaints.push(`${text} ${url}`);
    }
  }

  /** The value of an expression in the page. */
  async read<T>(expression: string): Promise<T> {
    const wanted = { expression, returnByValue: true, awaitPromise: true };
    const { exceptionDetails, result } = await this.#call('Runtime.evaluate', wanted);
    if (exceptionDetails !== undefined) throw new Error(JSON.stringify(exceptionDetails));
    return (result as { readonly value: T }).value;
  }

  /** Waits until an expression in the page is true; the limit is that of the test. */
  until(expression: string): Promise<unknown> {
    return this.read(`new Promise((resolve) => {
      const look = () => (${expression}) ? resolve(true) : setTimeout(look, 50);
      look();
    })`);
  }

  emulate(features: Readonly<Record<string, string>>): Promise<unknown> {
    const all = Object.entries(features).map(([name, value]) => ({ name, value }));
    return this.#call('Emulation.setEmulatedMedia', { features: all });
  }

  /** Presses a key as a person does. */
  async press(key: string, code: number, modifiers = 0): Promise<void> {
    const text = key === 'Enter' ? '\r' : undefined;
    const event = { key, code: key, windowsVirtualKeyCode: code, text, modifiers };
    await this.#call('Input.dispatchKeyEvent', { type: 'keyDown', ...event });
    await this.#call('Input.dispatchKeyEvent', { type: 'keyUp', ...event });
  }

  /** Types into the field that has the focus, in place of its selection. */
  async type(text: string): Promise<void> {
    await this.#call('Input.insertText', { text });
  }

  /** Chooses a file in the field that has the focus. */
  async chooseFile(path: string): Promise<void> {
    const { result } = await this.#call('Runtime.evaluate', {
      expression: 'document.activeElement',
    });
    const { objectId } = result as { readonly objectId: string };
    await this.#call('DOM.setFileInputFiles', { objectId, files: [path] });
  }

  async setTimeZone(timezoneId: string): Promise<void> {
    await this.#call('Emulation.setTimezoneOverride', { timezoneId });
  }

  async screenshot(): Promise<Buffer> {
    const { data } = await this.#call('Page.captureScreenshot', { captureBeyondViewport: true });
    return Buffer.from(String(data), 'base64');
  }
}
