// One machine that is written by hand, on one member. It gets what a `RaftNode` would give it, with
// its own version in each context. Its faults stop the member, so each of them gets its name here.

import type {
  ApplyContext,
  Committed,
  Quota,
  SnapshotMeta,
  SnapshotSource,
  StartedMemberInfo,
  StateMachine,
} from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { andThen, checkBySchema, isThenable } from '../../host/index.ts';
import { isObject } from '../../lib/check-arguments.ts';
import { messageOf } from '../../lib/error-helpers.ts';
import type { AnyMachine } from '../../machines/combined/index.ts';
import {
  type MachineCall,
  type MachineDescription,
  type MachineReply,
  REFUSED,
  RETURNED,
} from '../../machines/defined/index.ts';
import { type HostMachine, hostMachine } from '../../node/index.ts';
import type { MachinePart } from '../machines/cluster-snapshot.ts';
import { MachineContext } from '../machines/machine-context.ts';
import { CallWatch } from './call-watch.ts';
import { Envelopes, PROPOSE, READ } from './envelopes.ts';

type Untyped = StateMachine<unknown, unknown, unknown, unknown>;
export type Eventually<T> = T | PromiseLike<T>;

const MISMATCH: MachineReply = [
  REFUSED,
  'unknown',
  'this machine is written by hand, so its only calls are propose and read',
];

export class HandWrittenMachine {
  readonly name: string;
  readonly machine: AnyMachine;
  /** The newest version that its code supports. */
  readonly supported: number;
  /** The version in force, or 0 if the machine is not in force. */
  version = 0;
  /** True while the code of every member has `digest`. This is replicated, like `version`. */
  isCompared = false;
  /** The number of commands and of queries so far. */
  commands = 0;
  queries = 0;
  /** The length of the last whole snapshot that was written or restored. */
  bytes = 0;
  /** The calls that keep entries and snapshots waiting. */
  readonly watch: CallWatch = new CallWatch();
  readonly #host: HostMachine<unknown, unknown, unknown, unknown>;
  readonly #envelopes: Envelopes;
  /** The version at its last snapshot. Changes may only follow a snapshot of the same version. */
  #savedVersion = 0;

  constructor(name: string, machine: AnyMachine) {
    this.name = name;
    this.machine = machine;
    this.supported = machine.version ?? 1;
    this.#host = hostMachine(machine as Untyped);
    this.#envelopes = new Envelopes(name);
  }

  /** Knows whether the running code was called by a method of this machine. */
  get calls(): HostMachine<unknown, unknown, unknown, unknown>['calls'] {
    return this.#host.calls;
  }

  /** Returns the call that is to be logged. Throws or rejects with ERR_INVALID_INPUT. */
  check(call: MachineCall): Eventually<MachineCall> {
    const { input } = this.machine;
    if (input === undefined) return call;
    const output = checkBySchema(input, call[2], `${this.name}.${PROPOSE}`, 'command');
    return andThen(output, (command) => this.#envelopes.command(command, "the schema's output"));
  }

  apply(call: MachineCall, context: ApplyContext): Eventually<MachineReply> {
    if (!isProposal(call)) return MISMATCH;
    this.commands++;
    const apply = () => this.#host.apply(call[2], new MachineContext(context, this));
    return andThen(this.#run('apply', apply), (result) => this.#envelopes.reply(result));
  }

  /** Only for a machine that has `applyBatch`, and for calls that pass `isProposal`. */
  applyBatch(calls: readonly Committed<MachineCall>[]): Eventually<readonly MachineReply[]> {
    this.commands += calls.length;
    const entries = calls.map(({ command, context }) => {
      return { command: command[2], context: new MachineContext(context, this) };
    });
    const replies = (results: unknown) => {
      if (Array.isArray(results) && results.length === calls.length) {
        return Array.from(results, (result) => this.#envelopes.reply(result));
      }
      const given = Array.isArray(results) ? `${results.length} results` : typeof results;
      throw new TypeError(`it gave ${given} for ${calls.length} commands`);
    };
    return this.#run('applyBatch', () => andThen(this.#host.applyBatch?.(entries), replies));
  }

  /** Throws what the machine throws, which fails only this query. */
  query(call: MachineCall): Eventually<MachineReply> {
    if (call?.[0] === '') {
      const description: MachineDescription = { version: this.version, commands: [], since: [] };
      return [RETURNED, description];
    }
    if (call?.[0] !== READ) return MISMATCH;
    if (this.machine.query === undefined)
      return [REFUSED, 'malformed', 'the machine has no query()'];
    this.queries++;
    const asked = this.watch.track('query', this.#host.query?.(call[2]));
    return andThen(asked, (answer) => [RETURNED, answer] as const);
  }

  nextDeadlineMs(): number | undefined {
    if (this.#host.nextDeadlineMs === undefined) return undefined;
    return this.#runSync('nextDeadlineMs', () => {
      const ms = this.#host.nextDeadlineMs?.();
      if (ms === undefined || ms > Number.NEGATIVE_INFINITY) return ms;
      throw new TypeError(`it gave ${String(ms)}, not a time in ms`);
    });
  }

  tick(context: ApplyContext): Eventually<void> {
    return this.#run('tick', () => this.#host.tick?.(new MachineContext(context, this)));
  }

  ownCommand(members: number): MachineCall | undefined {
    if (this.#host.ownCommand === undefined) return undefined;
    return this.#runSync('ownCommand', () => {
      const command = this.#host.ownCommand?.({ machineVersion: this.version, members });
      return command === undefined ? undefined : this.#envelopes.command(command);
    });
  }

  quotas(): readonly Quota[] {
    if (this.machine.quotas === undefined) return [];
    const quotas = this.#runSync('quotas', () => this.#host.quotas?.() ?? []);
    return quotas.map(({ advice, limitBytes, name, usedBytes }) => {
      const named = `That is the state of the machine '${this.name}'. ${advice}`;
      return { name, usedBytes, limitBytes, advice: named };
    });
  }

  isAllowedOverQuota(call: MachineCall): boolean {
    return isProposal(call) && this.#host.isAllowedOverQuota?.(call[2]) === true;
  }

  digest(): Eventually<string> {
    const checked = (digest: unknown) => {
      if (typeof digest === 'string') return digest;
      throw new TypeError(`it gave ${typeof digest}, not a string`);
    };
    return this.#run('digest', () => andThen(this.#host.digest?.(), checked));
  }

  /** Captures only the changes since the snapshot at the entry `since`, if the machine can. */
  async capture(since: number | undefined): Promise<MachinePart> {
    const host = this.#host;
    if (since !== undefined && this.#savedVersion === this.version) {
      const changes = await this.#run('changesSince', () => host.changesSince?.(since));
      if (changes !== undefined) return [this.name, this.#read(changes, true), true];
    }
    this.#savedVersion = this.version;
    const source = await this.#run('snapshot', () => host.snapshot());
    return [this.name, this.#read(source, false)];
  }

  restore(chunks: AsyncIterable<Uint8Array>, meta: SnapshotMeta, isChanges: boolean): unknown {
    const host = this.#host;
    const own = { ...meta, machineVersion: this.version };
    this.#savedVersion = 0;
    if (isChanges && host.restoreChanges === undefined) {
      const message =
        `the snapshot has changes for the machine '${this.name}', which lacks restoreChanges(). ` +
        'Start this member once with the code that has it, and snapshotParts 1';
      throw new CoxswainError('ERR_STORE_FORMAT', message);
    }
    if (isChanges) return this.#run('restoreChanges', () => host.restoreChanges?.(chunks, own));
    // Every later part has its whole state again.
    if (meta.hasMore === true && host.restoreChanges === undefined) return undefined;
    return this.#run('restore', () => host.restore(this.#read(chunks, false), own));
  }

  started(member: StartedMemberInfo | undefined): void {
    this.#runSync('memberStarted', () => this.machine.memberStarted?.(member));
  }

  closing(): Eventually<void> {
    return this.#runUnwatched('memberClosing', () => this.machine.memberClosing?.());
  }

  ended(fault: Error | undefined): void {
    this.#runSync('memberEnded', () => this.machine.memberEnded?.(fault));
  }

  async *#read(source: SnapshotSource, isChanges: boolean): AsyncIterable<Uint8Array> {
    const method = isChanges ? 'changesSince' : 'snapshot';
    let bytes = 0;
    let end = this.watch.begin(method);
    try {
      const isWhole = source instanceof Uint8Array || !isObject(source);
      for await (const chunk of isWhole ? [source] : source) {
        if (!(chunk instanceof Uint8Array))
          throw new TypeError(`it gave ${typeof chunk}, not bytes`);
        bytes += chunk.length;
        end();
        yield chunk;
        end = this.watch.begin(method);
      }
    } catch (cause) {
      throw this.#fault(method, cause);
    } finally {
      end();
    }
    if (!isChanges) this.bytes = bytes;
  }

  #run<T>(method: string, call: () => Eventually<T>): Eventually<T> {
    return this.watch.track(method, this.#runUnwatched(method, call));
  }

  #runUnwatched<T>(method: string, call: () => Eventually<T>): Eventually<T> {
    const result = this.#runSync(method, call);
    if (!isThenable(result)) return result;
    return Promise.resolve(result).catch((cause: unknown) => {
      throw this.#fault(method, cause);
    });
  }

  #runSync<T>(method: string, call: () => T): T {
    try {
      return call();
    } catch (cause) {
      throw this.#fault(method, cause);
    }
  }

  #fault(method: string, cause: unknown): Error {
    const message = `${method} of the machine '${this.name}' failed: ${messageOf(cause)}`;
    return new CoxswainError('ERR_STATE_MACHINE', message, { cause, outcome: 'unknown' });
  }
}

export function isProposal(call: MachineCall): boolean {
  return call?.[0] === PROPOSE;
}
