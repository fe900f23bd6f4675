// Everybody who uses the wallet: callers, readers, consumers and an operator. They record what
// they observe for the judge, and report each failure that the faults do not explain.

import { isDeepStrictEqual } from 'node:util';
import { CoxswainError, type ErrorCode, MachineError, type WaitOptions } from 'coxswain';
import type { HandlerContext } from 'coxswain/cluster';
import { isUp, type OpenProcess, unlessKilled } from '../story-run.ts';
import type { HandlerRun, History, Observation, Outcome } from './judge.ts';
import { LOST_WRITE } from './lost-writes.ts';
import type { Mail, WalletCalls } from './wallet.ts';
import type { WalletRun } from './wallet-run.ts';
import type { Step, View } from './wallet-state.ts';

const COMMANDS = ['pay', 'give', 'look', 'breakIndex'] as const;
const OTHERS = ['query', 'local query', 'scan', 'live query', 'key', 'patch', 'retry'] as const;
type CallKind = (typeof COMMANDS)[number] | (typeof OTHERS)[number];

const WEIGHTS: Readonly<Record<CallKind, number>> = {
  pay: 40,
  give: 4,
  look: 5,
  breakIndex: 2,
  query: 8,
  'local query': 10,
  scan: 1,
  'live query': 1,
  key: 3,
  patch: 3,
  retry: 3,
};
const KINDS = [...COMMANDS, ...OTHERS].flatMap((kind) => Array(WEIGHTS[kind]).fill(kind));
const PATIENT_MS = 4000;
const TIMEOUTS_MS = [30, 300, PATIENT_MS, PATIENT_MS, PATIENT_MS];
const MAX_PENDING = 16;
const LIVE_QUERY_MS = 400;
const NOTE = 'accounts/a0/note';
/** A fault or a short timeout explains these errors. */
const EXPLAINED: readonly ErrorCode[] = [
  'ERR_TIMEOUT',
  'ERR_NO_LEADER',
  'ERR_CLOSED',
  'ERR_TRANSPORT',
  'ERR_SESSION_EXPIRED',
  'ERR_SCAN_ENDED',
];

export class Callers implements History {
  readonly observations: Observation[] = [];
  readonly handlers: HandlerRun[] = [];
  readonly patches: Map<number, Outcome> = new Map();
  /** The keys whose writes were confirmed. */
  readonly keys: string[] = [];
  readonly #run: WalletRun;
  readonly #pending = new Set<Promise<unknown>>();
  /** By process: its name in the IDs of its calls. A restart gives it a new one. */
  readonly #names = new Map<OpenProcess, string>();
  readonly #impatient = new WeakSet<object>();
  /** The most steps that a linearizable answer has shown. */
  #seen = 0;

  constructor(run: WalletRun) {
    this.#run = run;
  }

  started(process: OpenProcess): void {
    this.#names.set(process, `${process.host.id}.${this.#names.size}`);
    const handler = (mail: Mail, context: HandlerContext) => this.#handle(mail, context);
    if (process.host.id !== 'a' && process.host.id !== 'w1') return;
    const options = { leaseMs: 500, graceMs: 50 };
    process.cluster.consume('wallet', 'mail' as never, handler as never, options);
  }

  /** Calls that pile up during an outage would cost time, and find nothing new. */
  burst(process: OpenProcess, isUrgent = false): void {
    if (this.#pending.size >= MAX_PENDING && !isUrgent) return;
    const most = this.#run.pick(isUrgent ? [2, 3] : [1, 2, 3, 6]);
    // Only commands with the same timeout share an entry.
    const timeoutMs = this.#run.random() < 0.5 ? this.#run.pick(TIMEOUTS_MS) : undefined;
    for (let left = most; left > 0; left--) this.call(process, false, timeoutMs);
  }

  /** With `isPatient`, the call is a command that must not fail. */
  call(process: OpenProcess, isPatient = false, givenMs?: number): void {
    const run = this.#run;
    const kind: CallKind = isPatient ? 'pay' : run.pick(KINDS);
    const name = this.#names.get(process);
    const timeoutMs = isPatient ? PATIENT_MS : (givenMs ?? run.pick(TIMEOUTS_MS));
    // A command whose version is not active may be overtaken.
    const isOrdered = kind === 'pay' || kind === 'look' || kind === 'breakIndex';
    const observation: Observation = {
      id: `${name}-${this.observations.length}`,
      kind,
      lane: isOrdered ? name : undefined,
      atLeast: kind === 'local query' ? 0 : this.#seen,
      outcome: 'unknown',
      views: [],
    };
    this.observations.push(observation);
    this.#repeatSomeCalls(process);
    const mustWork = isPatient || (run.plan.isCalm && timeoutMs === PATIENT_MS);
    const answered = this.#send(process, kind, observation, { timeoutMs }).then(
      () => Object.assign(observation, { outcome: 'confirmed' }),
      (error) => this.#failed(observation, error, mustWork && isUp(process)),
    );
    const ended = unlessKilled(process, answered).finally(() => this.#pending.delete(ended));
    this.#pending.add(ended);
  }

  /** A call that has not ended by then keeps the outcome `unknown`. */
  async finish(): Promise<void> {
    await Promise.race([Promise.all(this.#pending), this.#run.wait(PATIENT_MS + LIVE_QUERY_MS)]);
  }

  async #send(process: OpenProcess, kind: CallKind, it: Observation, options: WaitOptions) {
    const { cluster } = process;
    const wallet = cluster.machines['wallet'] as unknown as WalletCalls;
    switch (kind) {
      case 'pay':
      case 'give':
        it.step = await (wallet[kind] ?? wallet.pay)(it.id, options);
        return this.#saw(it, it.step.before);
      case 'look':
      case 'breakIndex':
        return this.#saw(it, await wallet[kind](it.id, options));
      case 'query':
        return this.#saw(it, await wallet.view(undefined, options));
      case 'local query':
        return it.views.push(await wallet.view(undefined, { ...options, consistency: 'local' }));
      case 'live query':
        return this.#watch(wallet, it, options);
      case 'scan':
        return this.#scan(process, it, options);
      case 'key':
        await cluster.keys('keys').set(it.id, true, options);
        return this.keys.push(it.id);
      case 'patch':
        return this.#patch(process);
      case 'retry':
        await cluster.deadMessages('wallet').retryAll(options);
        return cluster.deadMessages('wallet').retryTimers('later', options);
    }
  }

  #saw(observation: Observation, view: View): void {
    observation.views.push(view);
    this.#seen = Math.max(this.#seen, view.number + Number(observation.step !== undefined));
  }

  #failed(observation: Observation, error: unknown, mustWork: boolean): void {
    const { id, kind } = observation;
    if (error instanceof MachineError) {
      observation.outcome = 'threw';
      if (error.data !== undefined) {
        this.#run.count('errors with data');
        if (error.data !== id) this.#run.alarm(`'${id}' gets wrong data`);
      }
      if (LOST_WRITE.test(error.message)) return this.#run.count('refused for a lost write');
      if (error.message.startsWith('{')) return this.#saw(observation, JSON.parse(error.message));
      if (error.uniqueIndex !== undefined) return;
      if (error.constraint !== undefined && error.message.includes('has returned false')) {
        return this.#run.count(`refused by the rule ${error.constraint}`);
      }
    } else if (error instanceof CoxswainError) {
      observation.outcome = error.outcome === 'not-applied' ? 'not-applied' : 'unknown';
      this.#run.count(`errors: ${error.code}`);
      if (isExplained(kind, error, mustWork)) return;
    }
    this.#run.alarm(`${kind} '${id}' fails needlessly: ${Object(error).code}: ${error}`);
  }

  async #watch(wallet: WalletCalls, it: Observation, options: WaitOptions): Promise<void> {
    const ending = new AbortController();
    const { signal } = ending;
    this.#run.world.clock.after(LIVE_QUERY_MS, () => ending.abort());
    try {
      for await (const view of wallet.view.watch(undefined, { ...options, signal })) {
        this.#saw(it, view);
      }
    } catch (error) {
      if (!signal.aborted) throw error;
    }
  }

  async #scan({ cluster }: OpenProcess, it: Observation, options: WaitOptions): Promise<void> {
    const rows: Step[] = [];
    for await (const [, row] of cluster.scan('wallet', 'steps' as never, options)) {
      if (rows.push(row as Step) === 1) await this.#run.wait(50);
    }
    it.rows = rows;
  }

  async #patch({ backend }: OpenProcess): Promise<void> {
    const data = backend?.data.get('wallet');
    if (data === undefined) return;
    const { value: old } = await data.read({ path: NOTE, limit: 1 });
    const value = this.patches.size + 1;
    this.patches.set(value, 'unknown');
    try {
      await data.patch({ by: 'operator', reason: 'a note', path: NOTE, old, value: `${value}` });
      this.patches.set(value, 'confirmed');
    } catch (error) {
      if (Object(error).outcome === 'not-applied') this.patches.set(value, 'not-applied');
      throw error;
    }
  }

  async #handle(mail: Mail, { id: message }: HandlerContext): Promise<string> {
    const run = this.#run;
    const outcome = `outcome ${this.handlers.length}`;
    this.handlers.push({ ...mail, message, outcome });
    await run.wait(run.pick([0, 0, 10, 80]));
    if (run.random() < 0.35) throw new Error(outcome);
    return outcome;
  }

  /** Makes a member send some commands twice, in one turn or a moment later. */
  #repeatSomeCalls({ backend }: OpenProcess): void {
    const run = this.#run;
    const relay = backend?.node?.relay;
    if (relay === undefined || this.#impatient.has(relay)) return;
    this.#impatient.add(relay);
    const send = relay.proposeEncoded;
    relay.proposeEncoded = async (...call) => {
      if (run.random() >= 0.2) return send(...call);
      const delayMs = run.pick([0, 0, 5, 20, 40]);
      const first = send(...call);
      const again = async () => send(...call);
      const second = delayMs === 0 ? again() : run.wait(delayMs).then(again);
      const both = await Promise.allSettled([first, second]);
      const answers = both.flatMap((it) => (it.status === 'fulfilled' ? [it.value] : []));
      const errors = both.flatMap((it) => (it.status === 'rejected' ? [it.reason] : []));
      const [answer, other = answer] = answers;
      run.count('calls: sent twice');
      if (!isDeepStrictEqual(answer, other)) run.alarm('a retry gets another answer');
      if (errors.some(({ message }) => /another command/.test(message))) {
        run.alarm('a retry is refused as another command');
      }
      if (answer !== undefined) return answer;
      throw errors.find(({ outcome }) => outcome !== 'not-applied') ?? errors[0];
    };
  }
}

function isExplained(kind: string, { code, message }: CoxswainError, mustWork: boolean): boolean {
  if (message.includes('the state has changed')) return false;
  // No patch of the note breaks a rule.
  if (/^the (constraint|invariant) /.test(message)) return false;
  // Another patch was first, or a release has changed the version since the operator looked.
  if (kind === 'patch' && code === 'ERR_CONDITION') return true;
  if (code === 'ERR_VERSION_UNSUPPORTED') {
    return kind === 'give' || (!mustWork && /not (active|in force) yet/.test(message));
  }
  // A scan ends with the member that serves it.
  return EXPLAINED.includes(code) && (!mustWork || code === 'ERR_SCAN_ENDED');
}
