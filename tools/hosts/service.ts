// Calls the service of a project, and judges its answers (`projects/app/exercise.js`).
import assert from 'node:assert/strict';
import { setTimeout as pause } from 'node:timers/promises';
import type { Program } from './program.ts';
import type { Project } from './project.ts';

export interface Answer {
  readonly pid: number;
  /** True in the process that runs the member. */
  readonly hasNode: boolean;
  readonly ticket: number;
  readonly owner: string;
  readonly watched: number;
  readonly count: number;
  readonly repeatedRuns: number;
  readonly editions: { readonly machine: string; readonly job: string };
}

const PATIENCE_MS = 120_000;
const POLL_MS = 100;
const EDITED = 'second edition';

/** Remembers the answers through restarts, so that it notices a write that was lost. */
export class Service {
  readonly #project: Project;
  readonly #answers: Answer[] = [];

  constructor(project: Project) {
    this.#project = project;
  }

  /** Starts a server, and resolves once it has answered. */
  async start(command: string): Promise<Program> {
    const program = this.#project.start(command);
    await this.until('the server answers', () => true, program);
    return program;
  }

  /** Resolves when a server has closed its cluster, and has ended by itself. */
  async stop(program: Program, expectedEnd: number | string = 0): Promise<void> {
    assert.equal(await program.stop(), expectedEnd);
    assert.match(program.output, /the cluster is closed/);
  }

  /** The second start shows that the stop has freed the folder, and has kept the data. */
  async startAndStopTwice(command: string, expectedEnd?: number | string): Promise<void> {
    await this.stop(await this.start(command), expectedEnd);
    await this.stop(await this.start(command), expectedEnd);
  }

  async get(path: string): Promise<string> {
    const signal = AbortSignal.timeout(PATIENCE_MS);
    const response = await fetch(this.#project.url + path, { signal });
    const text = await response.text();
    assert.ok(response.ok, `${path} answered ${response.status}: ${text.slice(0, 2000)}`);
    return text;
  }

  async call(): Promise<Answer> {
    const earlier = [...this.#answers];
    const answer: Answer = JSON.parse(await this.get('/api'));
    assert.deepEqual([answer.watched, answer.owner], [answer.ticket, 'ada']);
    for (const field of ['ticket', 'count'] as const) {
      const isNew = this.#answers.every((other) => other[field] !== answer[field]);
      const isLater = earlier.every((other) => other[field] < answer[field]);
      assert.ok(isNew && isLater, `the ${field} ${answer[field]} came twice, or out of order`);
    }
    this.#answers.push(answer);
    return answer;
  }

  /** Calls until an answer is accepted. Only a call that fails to connect is repeated. */
  async until(
    what: string,
    accepts: (answer: Answer) => boolean,
    server?: Program,
  ): Promise<Answer> {
    for (const untilMs = Date.now() + PATIENCE_MS; Date.now() < untilMs; await pause(POLL_MS)) {
      assert.ok(!server?.hasEnded, 'the server has ended');
      const answer = await this.call().catch((error: Error) => {
        if (error.message !== 'fetch failed') throw error;
      });
      if (answer !== undefined && accepts(answer)) return answer;
    }
    assert.fail(`waited for ${PATIENCE_MS} ms in vain until ${what}`);
  }

  /** Edits the machine and then the job, and waits until the running server uses each edit. */
  async editCode(): Promise<void> {
    this.#project.edit('machines.js', 'first edition', EDITED);
    await this.until('the edited machine runs', ({ editions }) => editions.machine === EDITED);
    this.#project.edit('jobs.js', 'first edition', EDITED);
    await this.until('the edited job runs', ({ editions }) => editions.job === EDITED);
    assert.equal((await this.call()).editions.job, EDITED);
  }
}
