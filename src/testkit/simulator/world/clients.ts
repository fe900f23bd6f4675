// What clients did and saw. A call is what a client wants to be done. It makes one or more
// attempts, and each attempt is in at most one entry of the log.
import type { Codec } from '../../../contracts/index.ts';
import { assert } from '../../../lib/assert.ts';
import { messageOf } from '../../../lib/error-helpers.ts';
import type { Operation } from '../../checkers/index.ts';
import type { Plan } from '../plan/plan.ts';
import { Random } from '../plan/random.ts';
import { SubjectError, type Workload } from '../plan/subject.ts';
import { drawWant, type Want } from '../plan/want.ts';

/** The most attempts of one call. */
const MAX_ATTEMPTS = 5;

export interface ClientCall<C, R> {
  /** The client and its turn, so the same call has the same id in a smaller run. */
  readonly id: string;
  /** Its place among all calls. */
  readonly place: number;
  readonly client: number;
  /** Decides everything that concerns only this call. */
  readonly draw: Random;
  readonly command: C;
  readonly body: Uint8Array;
  readonly callUs: number;
  returnUs: number;
  attempts: number;
  /** The number of attempts that a leader has appended to its log. */
  taken: number;
  state: 'open' | 'answered' | 'given-up';
  result: R | undefined;
  /** Defined if the call changes nothing and is sent as a read. */
  readonly read: Want | undefined;
  /** For a read: what it saw is part of the history. */
  counts: boolean;
}

/** Attempts are numbered from 1, and entries carry that number. */
interface ClientAttempt<C, R> {
  readonly call: ClientCall<C, R>;
  readonly atUs: number;
  /** A leader has appended it to its log. */
  taken: boolean;
  /** Its index in the log, and since when that is known; 0 while it is not. */
  index: number;
  knownUs: number;
}

export class Clients<C, R> {
  readonly #workload: Workload<C>;
  readonly #codec: Codec<C>;
  readonly #concurrency: number;
  readonly #only: ReadonlySet<string> | undefined;
  readonly #calls: ClientCall<C, R>[] = [];
  readonly #attempts: ClientAttempt<C, R>[] = [];
  readonly #open: number[] = [];
  readonly #plan: Plan;
  readonly #turns: number[] = [];
  acknowledged = 0;
  /** The number of answered reads. */
  reads = 0;

  constructor(
    workload: Workload<C>,
    codec: Codec<C>,
    only: readonly string[] | undefined,
    plan: Plan,
  ) {
    this.#plan = plan;
    this.#workload = workload;
    this.#codec = codec;
    this.#concurrency = workload.concurrency ?? 1;
    this.#only = only === undefined ? undefined : new Set(only);
  }

  /** Does a call need a timeout, in case it is not answered for long? */
  get isPatient(): boolean {
    return this.#workload.retry !== true && this.#concurrency === Number.POSITIVE_INFINITY;
  }

  get calls(): readonly ClientCall<C, R>[] {
    return this.#calls;
  }

  /**
   * The next call of a client; undefined if the client is busy, or the call is left out of this
   * run.
   */
  next(client: number, nowUs: number): ClientCall<C, R> | undefined {
    const turn = this.#nextTurn(client);
    const isBusy = (this.#open[client] ?? 0) >= this.#concurrency;
    if (isBusy || this.#only?.has(idOf(client, turn)) === false) return undefined;
    return this.#create(client, turn, nowUs, true);
  }

  /**
   * A call that shows that commands commit again. The first client makes it, and does not wait any
   * more.
   */
  last(nowUs: number): ClientCall<C, R> {
    for (const call of this.#calls) if (call.client === 0) this.giveUp(call);
    return this.#create(0, this.#nextTurn(0), nowUs, false);
  }

  /** Returns the number of a new attempt. */
  attempt(call: ClientCall<C, R>, nowUs: number): number {
    call.attempts++;
    return this.#attempts.push({ call, atUs: nowUs, taken: false, index: 0, knownUs: 0 });
  }

  taken(serial: number): void {
    const attempt = this.#attemptOf(serial);
    attempt.taken = true;
    attempt.call.taken++;
  }

  refused(serial: number): void {
    const attempt = this.#attemptOf(serial);
    attempt.taken = false;
    attempt.call.taken--;
  }

  bodyOf(serial: number): Uint8Array {
    return this.#attemptOf(serial).call.body;
  }

  commandOf(serial: number): C {
    return this.#attemptOf(serial).call.command;
  }

  /** May the client try again? */
  mayRetry(call: ClientCall<C, R>): boolean {
    return this.#workload.retry === true && call.attempts < MAX_ATTEMPTS;
  }

  /** Is another attempt harmless? */
  mayRepeat(call: ClientCall<C, R>): boolean {
    return this.#workload.retry === true || call.taken === 0;
  }

  giveUp(call: ClientCall<C, R>): void {
    if (call.state !== 'open') return;
    call.state = 'given-up';
    this.#close(call);
  }

  /** The leader that accepted the attempt has applied it at `index`, and answers. */
  answer(serial: number, index: number, result: R, nowUs: number): void {
    const attempt = this.#attemptOf(serial);
    assert(attempt.index === 0, `attempt ${serial} is acknowledged once`);
    attempt.index = index;
    attempt.knownUs = nowUs;
    this.acknowledged++;
    const { call } = attempt;
    if (call.state !== 'open') return;
    call.state = 'answered';
    call.result = result;
    call.returnUs = nowUs;
    this.#close(call);
  }

  /** A member answers a read. Only linearizable reads are part of the history: `counts`. */
  answerRead(call: ClientCall<C, R>, result: R, nowUs: number, counts: boolean): void {
    call.state = 'answered';
    call.counts = counts;
    call.result = result;
    call.returnUs = nowUs;
    this.reads++;
    this.#close(call);
  }

  /**
   * Checks that every acknowledged attempt has one place in the log, and that the order of the log
   * respects real time.
   */
  check(committed: readonly { readonly serial: number }[]): void {
    const places = this.#placesOf(committed);
    const acknowledged = this.#attempts.filter(({ index }) => index > 0);
    for (const attempt of acknowledged) {
      const place = places.get(attempt);
      assert(place === attempt.index, `an acknowledged command is at ${attempt.index}`);
    }
    checkRealTime(acknowledged);
  }

  /**
   * The history for the checkers. Once a run is over, an attempt that is in no log has surely not
   * happened. Before that, only an attempt that no leader has accepted has not happened.
   */
  history(committed: readonly { readonly serial: number }[], isOver: boolean): Operation<C, R>[] {
    const happened = new Set<ClientCall<C, R>>();
    for (const { serial } of committed) {
      if (serial > 0) happened.add(this.#attemptOf(serial).call);
    }
    if (!isOver) for (const { call, taken } of this.#attempts) if (taken) happened.add(call);
    const shown = this.#calls.filter(({ counts, state }) => counts || state !== 'answered');
    return shown.map((call): Operation<C, R> => {
      const { callUs: callAt, client, command: input, result, returnUs: returnAt } = call;
      if (call.state === 'answered') {
        return { client, input, output: result, callAt, returnAt, outcome: 'ok' };
      }
      return { client, input, callAt, outcome: happened.has(call) ? 'unknown' : 'failed' };
    });
  }

  #placesOf(committed: readonly { readonly serial: number }[]): Map<ClientAttempt<C, R>, number> {
    const places = new Map<ClientAttempt<C, R>, number>();
    for (const [place, { serial }] of committed.entries()) {
      if (serial === 0) continue;
      const attempt = this.#attemptOf(serial);
      assert(attempt.taken, `entry ${place + 1} is nobody's invention`);
      assert(!places.has(attempt), `attempt ${serial} is in the log once`);
      places.set(attempt, place + 1);
    }
    return places;
  }

  #nextTurn(client: number): number {
    const turn = (this.#turns[client] ?? 0) + 1;
    this.#turns[client] = turn;
    return turn;
  }

  #create(client: number, turn: number, nowUs: number, mayRead: boolean): ClientCall<C, R> {
    const id = idOf(client, turn);
    const draw = new Random(this.#plan.seed, `call ${id}`);
    const { body, command, isRead } = this.#draw(draw, client, turn);
    const read = isRead && mayRead ? drawWant(id, this.#plan) : undefined;
    const call: ClientCall<C, R> = {
      id,
      place: this.#calls.length,
      client,
      draw,
      command,
      body,
      callUs: nowUs,
      returnUs: Number.POSITIVE_INFINITY,
      attempts: 0,
      taken: 0,
      state: 'open',
      result: undefined,
      read,
      counts: read === undefined,
    };
    this.#calls.push(call);
    this.#open[client] = (this.#open[client] ?? 0) + 1;
    return call;
  }

  #draw(
    draw: Random,
    client: number,
    turn: number,
  ): { command: C; body: Uint8Array; isRead: boolean } {
    try {
      const command = this.#workload.next(draw, client, turn);
      const body = this.#codec.encode(command);
      if (!(body instanceof Uint8Array)) throw new TypeError('the codec encodes no bytes');
      return { command, body, isRead: this.#workload.isRead?.(command) === true };
    } catch (cause) {
      const text = messageOf(cause);
      throw new SubjectError(`simulate: the workload has no command: ${text}`, { cause });
    }
  }

  #close({ client }: ClientCall<C, R>): void {
    this.#open[client] = (this.#open[client] ?? 1) - 1;
  }

  #attemptOf(serial: number): ClientAttempt<C, R> {
    const attempt = this.#attempts[serial - 1];
    assert(attempt !== undefined, `attempt ${serial} was made`);
    return attempt;
  }
}

function idOf(client: number, turn: number): string {
  return `${client}.${turn}`;
}

/**
 * If one attempt was known to be applied before another one began, it must come before it in the
 * log. Takes O(n log n).
 */
function checkRealTime(
  acknowledged: readonly { atUs: number; index: number; knownUs: number }[],
): void {
  const byKnown = [...acknowledged].sort((a, b) => a.knownUs - b.knownUs);
  let highest = 0;
  let next = 0;
  for (const { atUs, index } of acknowledged) {
    for (; (byKnown[next]?.knownUs ?? Number.POSITIVE_INFINITY) < atUs; next++) {
      highest = Math.max(highest, byKnown[next]?.index ?? 0);
    }
    assert(index > highest, `entry ${index} comes after all that was known before its call`);
  }
}
