// Processes of the example flag service, configured by variables alone, and clients that write.
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { join } from 'node:path';
import { createInterface } from 'node:readline';
import { expect, onTestFinished } from 'vitest';
import { fetchSigned, OWN_HOME } from '../http/own-token.ts';
import { freePort } from '../tcp/members.ts';
import { tempFolder } from './members.ts';

const LONG = { timeout: 40_000, interval: 50 };

interface Place {
  readonly raft: number;
  readonly http: number;
  readonly app: number;
}

export class Fleet {
  readonly root = tempFolder();
  readonly running = new Map<string, ChildProcess>();
  readonly places = new Map<string, Place>();
  /** The processes that a load balancer would send requests to. */
  readonly serving = new Set<string>();
  /** The variables of all processes that start from now on. */
  env: Record<string, string> = { NIGHTLY: '* * * * * *', COXSWAIN_REPLACE_AFTER_MS: '1000' };
  program: string;
  log = '';

  constructor(program: string) {
    this.program = program;
    onTestFinished(async ({ task }) => {
      if (task.result?.state === 'fail') console.error(this.log.slice(-6000));
      const ends = [...this.running.values()].map((one) => one.kill(9) && once(one, 'exit'));
      await Promise.all(ends);
    });
  }

  /** Sets the list of members. */
  async list(ids: string) {
    for (const id of ids) {
      if (this.places.has(id)) continue;
      this.places.set(id, {
        raft: await freePort(),
        http: await freePort(),
        app: await freePort(),
      });
    }
    const entries = [...ids].map((id) => `${id}=127.0.0.1:${this.places.get(id)?.raft}`);
    this.env['COXSWAIN_MEMBERS'] = entries.join();
  }

  folder = (id: string) => join(this.root, this.env['COXSWAIN_NAME'] ?? 'default', id);
  url = (id: string, port: keyof Place) => `http://127.0.0.1:${this.places.get(id)?.[port]}`;

  spawn(ids: string) {
    for (const id of ids) {
      const { app, http } = this.places.get(id) as Place;
      const own = { COXSWAIN_ID: id, COXSWAIN_DATA: this.folder(id), PORT: `${app}` };
      const env = { ...OWN_HOME, ...this.env, ...own, COXSWAIN_HTTP: `127.0.0.1:${http}` };
      this.adopt(id, spawn(process.execPath, [this.program], { env }));
    }
  }

  /** Each line in the log begins with the ID, even if several lines arrive together. */
  adopt(id: string, child: ChildProcess) {
    createInterface(child.stderr).on('line', (line) => (this.log += `${id} ${line}\n`));
    this.running.set(id, child);
  }

  async ready(ids: string) {
    const status = (url: string) => fetchSigned(url).then(({ status }) => status, String);
    for (const id of ids) {
      await expect.poll(() => status(`${this.url(id, 'http')}/ready`), LONG).toBe(200);
      await expect.poll(() => status(`${this.url(id, 'app')}/flags`), LONG).toBe(200);
      this.serving.add(id);
    }
  }

  start(ids: string) {
    this.spawn(ids);
    return this.ready(ids);
  }

  /** After SIGTERM a process must end by itself, with the code 0. */
  async stop(ids: string, signal: NodeJS.Signals = 'SIGTERM') {
    const stopOne = async (id: string) => {
      const child = this.running.get(id) as ChildProcess;
      this.serving.delete(id);
      child.kill(signal);
      const hasEnded = () => (child.exitCode ?? child.signalCode) !== null;
      await expect.poll(hasEnded, { ...LONG, interval: 5, message: `${id} ends` }).toBe(true);
      this.running.delete(id);
      if (signal === 'SIGTERM') expect(child.exitCode, `the exit code of ${id}`).toBe(0);
    };
    await Promise.all([...ids].map(stopOne));
  }

  async roll(ids: string) {
    for (const id of ids) {
      await this.stop(id);
      await this.start(id);
    }
  }

  /** Waits until a leader has that many voters in sync, and returns its id. */
  async leaderOf(voters: number): Promise<string> {
    const find = async () => {
      for (const id of this.serving) {
        const text = await (await fetchSigned(`${this.url(id, 'http')}/metrics`)).text();
        const gauge = (name: string) => new RegExp(`_${name}\\{.*\\} ${voters}\n`).test(text);
        if (gauge('voters') && gauge('voters_heard')) return id;
      }
      return undefined;
    };
    let leader: string | undefined;
    await expect.poll(async () => (leader = await find()), LONG).toBeDefined();
    return leader as string;
  }

  async call(id: string, method: string, path: string, body?: unknown) {
    const json = { headers: { 'content-type': 'application/json' }, body: JSON.stringify(body) };
    const init = { method, ...(body !== undefined && json) };
    const signal = AbortSignal.timeout(LONG.timeout);
    const response = await fetchSigned(this.url(id, 'app') + path, { ...init, signal });
    return { status: response.status, body: await response.json() };
  }
}

/** One client that sets flags and adds stock, each under a new name, through any member. */
export class Load {
  readonly flags: string[] = [];
  readonly items: string[] = [];
  #isOn = false;
  #count = 0;
  #serving = '';
  #pauseMs = 0;
  #done = Promise.resolve();

  start(fleet: Fleet) {
    this.#isOn = true;
    onTestFinished(() => {
      this.#isOn = false;
    });
    this.#done = (async () => {
      while (this.#isOn) await this.#write(fleet, this.#count++);
    })();
  }

  async stop() {
    this.#isOn = false;
    await this.#done;
  }

  /** Waits until some more writes are confirmed. */
  async goesOn() {
    this.#pauseMs = 0;
    const before = this.items.length;
    await expect.poll(() => this.items.length, LONG).toBeGreaterThan(before + 3);
  }

  async #write(fleet: Fleet, count: number) {
    const ids = [...fleet.serving];
    const id = ids[count % ids.length];
    // Without a pause, this client would take a whole core from the members. The pause grows until
    // a member comes or goes. Otherwise each slow start would lengthen the replay of the next one.
    this.#pauseMs = 20 + (this.#serving === ids.join() ? this.#pauseMs : 0);
    this.#serving = ids.join();
    await new Promise((resolve) => setTimeout(resolve, this.#pauseMs));
    if (id === undefined) return;
    const name = `n${count}`;
    const isOk = (call: Promise<{ status: number }>) =>
      call.then(
        ({ status }) => status === 200,
        () => false,
      );
    if (await isOk(fleet.call(id, 'PUT', `/flags/${name}`, count))) this.flags.push(name);
    if (await isOk(fleet.call(id, 'POST', `/stock/${name}`, 1))) this.items.push(name);
  }
}
