// A machine that is written by hand, as a part of `ClusterMachine`. It is created once, when the
// member opens, and gets what a `RaftNode` would give it, with its version in each context.
//
// Unlike a defined machine it is not supervised by itself. Its digest is a share of the node's, and
// the node repairs a member that differs from a whole snapshot. Its faults stop the member, so each
// of them gets its name here.

import type { MachineVersion } from '../../../cluster/rules/index.ts';
import type {
  ApplyContext,
  Committed,
  OwnCommandContext,
  Quota,
  SnapshotSource,
  StartedMemberInfo,
  StateMachine,
} from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { andThen, checkBySchema, type Eventually, isThenable } from '../../../host/index.ts';
import { isObject } from '../../../lib/check-arguments.ts';
import { messageOf } from '../../../lib/error-helpers.ts';
import type { MachineStats } from '../../../monitor/internal.ts';
import { type HostMachine, hostMachine } from '../../../node/index.ts';
import type { AnyMachine } from '../../combined/index.ts';
import {
  inputOfCall,
  isBuiltIn,
  type MachineCall,
  type MachineDescription,
  type MachineReply,
  nameOfCall,
  REFUSED,
  RETURNED,
} from '../../index.ts';
import type {
  BatchingPart,
  CapturedPart,
  CaptureRequest,
  MachinePart,
  RestoredPart,
} from '../core/cluster-part.ts';
import type { CustomCall } from '../core/commands.ts';
import { MachineContext } from '../core/machine-context.ts';
import { CallWatch } from './call-watch.ts';
import { endUnused } from './create-machines.ts';
import { Envelopes, PROPOSE, READ } from './envelopes.ts';

type Untyped = StateMachine<unknown, unknown, unknown, unknown>;

const MISMATCH: MachineReply = [
  REFUSED,
  'unknown',
  'this machine is written by hand, so its only calls are propose and read',
];

export class HandWrittenPart implements MachinePart {
  readonly name: string;
  readonly machine: AnyMachine;
  readonly supported: MachineVersion;
  readonly batching: BatchingPart | undefined;
  /** Is called with the entry of each command or tick. */
  onChange: (index: number) => void = () => undefined;
  /** The active version, or 0 if the machine is not active. */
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
  #hasStarted = false;

  constructor(name: string, machine: AnyMachine) {
    this.name = name;
    this.machine = machine;
    this.supported = [name, machine.version ?? 1, { hasDigest: machine.digest !== undefined }];
    this.batching = machine.applyBatch && {
      takes: ({ call }) => isProposal(call),
      apply: (entries) => this.#applyBatch(entries),
    };
    this.#host = hostMachine(machine as Untyped);
    this.#envelopes = new Envelopes(name);
  }

  get inner(): object {
    return this.machine;
  }

  get inForce(): MachineVersion | undefined {
    if (this.version === 0) return undefined;
    return [this.name, this.version, { hasDigest: this.isCompared }];
  }

  /** Newer code may represent the same state in another way, and code without `digest` cannot. */
  get isComparable(): boolean {
    const { digest, version = 1 } = this.machine;
    return !this.isCompared || (version === this.version && digest !== undefined);
  }

  raise([, version, handWritten]: MachineVersion): void {
    this.version = Math.max(this.version, version);
    this.isCompared = handWritten?.hasDigest === true;
  }

  beginRestore(restored: MachineVersion | undefined): void {
    this.version = 0;
    if (restored !== undefined) this.raise(restored);
  }

  /** Knows whether the running code was called by a method of this machine. */
  get calls(): HostMachine<unknown, unknown, unknown, unknown>['calls'] {
    return this.#host.calls;
  }

  /** Returns the call that is to be logged. Throws or rejects with ERR_INVALID_INPUT. */
  check(call: MachineCall): Eventually<MachineCall> {
    const { input } = this.machine;
    if (input === undefined) return call;
    const output = checkBySchema(input, inputOfCall(call), `${this.name}.${PROPOSE}`, 'command');
    return andThen(output, (command) => this.#envelopes.command(command, "the schema's output"));
  }

  apply({ call }: CustomCall, context: ApplyContext): Eventually<MachineReply> {
    this.onChange(context.index);
    if (!isProposal(call)) return MISMATCH;
    this.commands++;
    const apply = () => this.#host.apply(inputOfCall(call), new MachineContext(context, this));
    return andThen(this.#run('apply', apply), (result) => this.#envelopes.reply(result));
  }

  #applyBatch(calls: readonly Committed<CustomCall>[]): Eventually<readonly MachineReply[]> {
    this.commands += calls.length;
    const entries = calls.map(({ command, context }) => {
      this.onChange(context.index);
      return { command: inputOfCall(command.call), context: new MachineContext(context, this) };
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
  query({ call }: CustomCall): Eventually<MachineReply> {
    if (isBuiltIn(call)) {
      const description: MachineDescription = { version: this.version, commands: [], since: [] };
      return [RETURNED, description];
    }
    if (nameOfCall(call) !== READ) return MISMATCH;
    if (this.machine.query === undefined)
      return [REFUSED, 'malformed', 'the machine has no query()'];
    this.queries++;
    const asked = this.watch.track('query', this.#host.query?.(inputOfCall(call)));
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
    if (this.machine.tick === undefined) return undefined;
    this.onChange(context.index);
    return this.#run('tick', () => this.#host.tick?.(new MachineContext(context, this)));
  }

  ownCommand({ members }: OwnCommandContext): CustomCall | undefined {
    if (this.#host.ownCommand === undefined) return undefined;
    return this.#runSync('ownCommand', () => {
      const command = this.#host.ownCommand?.({ machineVersion: this.version, members });
      if (command === undefined) return undefined;
      return { type: 'machine', machine: this.name, call: this.#envelopes.command(command) };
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

  isAllowedOverQuota({ call }: CustomCall): boolean {
    return isProposal(call) && this.#host.isAllowedOverQuota?.(inputOfCall(call)) === true;
  }

  digest(): Eventually<string | undefined> {
    if (!this.isCompared) return undefined;
    const checked = (digest: unknown) => {
      if (typeof digest === 'string') return digest;
      throw new TypeError(`it gave ${typeof digest}, not a string`);
    };
    return this.#run('digest', () => andThen(this.#host.digest?.(), checked));
  }

  snapshotObstacle(): undefined {
    return undefined;
  }

  async capture({ since }: CaptureRequest): Promise<CapturedPart> {
    const host = this.#host;
    if (since !== undefined && this.#savedVersion === this.version) {
      const changes = await this.#run('changesSince', () => host.changesSince?.(since));
      if (changes !== undefined) return { source: this.#read(changes, true), isChanges: true };
    }
    this.#savedVersion = this.version;
    const source = await this.#run('snapshot', () => host.snapshot());
    return { source: this.#read(source, false) };
  }

  restore({ chunks, isChanges, meta }: RestoredPart): unknown {
    const host = this.#host;
    const versioned = { ...meta, machineVersion: this.version };
    this.#savedVersion = 0;
    if (isChanges && host.restoreChanges === undefined) {
      const message =
        `the snapshot has changes for the machine '${this.name}', which lacks restoreChanges(). ` +
        'Start this member once with the build that has it, and snapshotParts 1';
      throw new CoxswainError('ERR_STORE_FORMAT', message);
    }
    if (isChanges)
      return this.#run('restoreChanges', () => host.restoreChanges?.(chunks, versioned));
    // Every later part has its whole state again.
    if (meta.hasMore === true && host.restoreChanges === undefined) return undefined;
    return this.#run('restore', () => host.restore(this.#read(chunks, false), versioned));
  }

  stats(): MachineStats {
    const { bytes, commands, isCompared, machine, name, queries, version } = this;
    return {
      name,
      isHandWritten: true,
      isInDigest: isCompared,
      state: version === 0 ? 'waiting' : 'ok',
      version,
      codeVersion: machine.version ?? 1,
      bytes: bytes === 0 ? undefined : bytes,
      calls: [
        { kind: 'command', name: PROPOSE, calls: commands },
        { kind: 'query', name: READ, calls: queries },
      ],
    };
  }

  started(member: StartedMemberInfo | undefined): void {
    this.#hasStarted = true;
    this.#runSync('memberStarted', () => this.machine.memberStarted?.(member));
  }

  closing(): Eventually<void> {
    return this.#runUnwatched('memberClosing', () => this.machine.memberClosing?.());
  }

  ended(fault: Error | undefined): void {
    if (!this.#hasStarted) return endUnused(this.machine);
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

function isProposal(call: MachineCall): boolean {
  return nameOfCall(call) === PROPOSE;
}
