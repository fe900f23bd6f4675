// Compares every member and every client of a run with what was said before: what is applied at an
// index, what was acknowledged, and the outcome of each call.
import { isDeepStrictEqual } from 'node:util';
import type { KvCommand, KvMachine, KvResult, Transaction } from '../../../../src/kv/index.ts';
import { checkLinearizable, type Operation } from '../../../../src/testkit/checkers/index.ts';
import { Chronicle, type Place, type Text } from './chronicle.ts';
import { type KeyInput, type KeyOutput, keyModel } from './key-model.ts';
import type { NodesPlan } from './plan.ts';

/** A line in the trace of a run. */
export interface NodesLine {
  readonly atMs: number;
  readonly what: string;
  readonly member?: string;
  readonly detail?: unknown;
}

export interface BrokenRule {
  readonly atMs: number;
  readonly message: string;
}

type KeyOperation = Operation<KeyInput, KeyOutput>;

export class Referee {
  broken: BrokenRule | undefined;
  /** The number of commands that were acknowledged, or surely not applied. */
  settled = 0;
  readonly chronicle: Chronicle;
  /** The operations whose outcome clients know. */
  readonly #operations: KeyOperation[] = [];
  readonly #denied = new Set<string>();
  /** By index: the command and its answer. */
  readonly #answers = new Map<number, string>();
  /** By the name of the call. */
  readonly #indexes = new Map<string, number>();
  readonly #now: () => number;
  #moment = 0;

  constructor(now: () => number, settings: NodesPlan['keys']) {
    this.#now = now;
    this.chronicle = new Chronicle(settings);
  }

  /** Reports a broken rule. Only the first one counts. */
  fail(message: string): void {
    this.broken ??= { atMs: this.#now(), message };
  }

  /** A time that is later than all before. */
  moment(): number {
    return this.#moment++;
  }

  applied(member: string, index: number, command: KvCommand, result: KvResult): void {
    const name = command.type === 'write' ? command.reason : undefined;
    const answer = JSON.stringify([command.type, name, result]);
    const known = this.#answers.get(index) ?? answer;
    this.#answers.set(index, known);
    if (known !== answer) {
      this.fail(`${member} applies ${answer} at ${index}, where ${known} was applied`);
    }
    if (name === undefined) return;
    const first = this.#indexes.get(name) ?? index;
    this.#indexes.set(name, first);
    if (first !== index) this.fail(`${name} is applied at ${first}, and again at ${index}`);
  }

  /** A member has applied an entry, which wrote this transaction after the revision `before`. */
  wrote(member: string, before: number, transaction: Transaction): void {
    const fault = this.chronicle.add(before, transaction);
    if (fault !== undefined) this.fail(`${member}: ${fault}`);
  }

  /** A client got an answer to a call that began at `callAt`. */
  told(client: string, callAt: number, input: KeyInput, output: KeyOutput): void {
    const returnAt = this.moment();
    this.#operations.push({ client, input, output, callAt, returnAt, outcome: 'ok' });
  }

  read(client: string, callAt: number, key: string, found: Text | undefined): void {
    this.told(client, callAt, { key }, found?.revision ?? 0);
    if (found === undefined) return;
    if (isDeepStrictEqual(found, this.chronicle.versions[found.revision - 1])) return;
    this.fail(`${client} reads what was not written: ${JSON.stringify(found)}`);
  }

  /** The call with that name has written one key. */
  acknowledged(name: string, callAt: number, asked: KeyInput, written: Place): void {
    const { revision, version } = written;
    const text = this.chronicle.versions[revision - 1];
    this.settled++;
    this.told(name, callAt, { ...asked, wrote: text?.deleted ? -revision : revision }, true);
    if (text?.reason === name && text.key === asked.key && text.version === version) return;
    this.fail(`${name} is said to have written ${JSON.stringify(written)} of ${asked.key}`);
  }

  /** A rollback to an expired version has found its key absent, and so has written nothing. */
  leftAbsent(name: string, callAt: number, key: string): void {
    this.told(name, callAt, { key }, 0);
    this.denied(name);
    if (this.chronicle.versions.some((text) => text.key === key && text.labels?.['lease'])) return;
    this.fail(`${name} is told of an expired version, but ${key} has never had a lease`);
  }

  denied(name: string): void {
    this.settled++;
    this.#denied.add(name);
  }

  /** Checks, at the end, the state machines of all members, which have applied everything. */
  judge(machines: readonly KvMachine[]): void {
    const digests = new Set(machines.map((machine) => machine.digest()));
    if (digests.size > 1) this.fail(`the digests differ: ${[...digests].join(', ')}`);
    for (const machine of machines) {
      const fault = this.chronicle.findFault(machine);
      if (fault !== undefined) this.fail(`a machine is not what was written: ${fault}`);
    }
    for (const { reason = '' } of this.chronicle.versions) {
      if (this.#denied.has(reason)) this.fail(`${reason} was applied, and said never to be`);
    }
    const history = [...this.#operations, ...this.#untold()];
    const judged = checkLinearizable(history, keyModel, { maxSteps: 100_000 });
    if (judged.verdict === 'linearizable') return;
    if (judged.verdict === 'undecided') {
      this.fail(`the history of ${judged.key} is too long to be judged`);
      return;
    }
    const { client, input, output } = judged.unexplained;
    const answer = `${JSON.stringify(output)} to ${JSON.stringify(input)} of ${client}`;
    this.fail(`the history is not linearizable: nothing explains the answer ${answer}`);
  }

  /**
   * Writes that no client knows about: those of calls with an unknown outcome, and of leases that
   * ended.
   */
  #untold(): readonly KeyOperation[] {
    const told = new Set(this.#operations.map(({ input }) => Math.abs(input.wrote ?? 0)));
    const latest = new Map<string, number>();
    return this.chronicle.versions.flatMap(({ createdBy, deleted, key, revision }) => {
      const wanted = latest.get(key) ?? 0;
      latest.set(key, deleted ? 0 : revision);
      if (told.has(revision)) return [];
      const input = { key, wanted, wrote: deleted ? -revision : revision };
      return [{ client: createdBy, input, callAt: 0, outcome: 'unknown' }];
    });
  }
}
