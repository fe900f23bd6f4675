// The caller's side of a defined machine: a method for each command and each query.
//
// A member stops at a command that its code lacks, since others may have run it. If no member has
// the command, as when a caller has newer code or the wrong machine, all of them would stop, and
// again at each restart. So a caller first asks its member which commands it has.
import type { Proposer, ReadOptions, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { pause, systemClock, type WaitingVersion } from '../../host/index.ts';
import { checkArgument, checkOptions, WAIT, withMethods } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import type { CheckedDefinition } from './check-definition.ts';
import {
  callOf,
  DESCRIBE,
  type MachineCall,
  type MachineDescription,
  type MachineReply,
  QUERY,
  REFUSED,
} from './envelopes.ts';
import { type CallMethod, InputChecks, remaining } from './input-checks.ts';
import { openReply } from './open-reply.ts';
import { MachineWatches } from './watches.ts';

type CallTarget = Proposer<MachineCall, MachineReply, MachineCall, MachineReply> & {
  /** The name of the machine in `openCluster`. */
  readonly machineName?: string;
  status?(): { readonly machineUpgrade?: string };
  metrics?(): { readonly health: { readonly waitingVersions?: readonly WaitingVersion[] } };
};

const PROPOSER = withMethods('propose');
/** How long a call waits for a version that may be about to be in force, as in a new cluster. */
const UPGRADE_WAIT_MS = 2000;
const POLL_MS = 10;

/** Returns `on` for one definition. */
export function createBinder({ commands, queries }: CheckedDefinition): (to: unknown) => object {
  const callers = new WeakMap<object, object>();
  return (target) => {
    checkArgument('on: proposer', target, PROPOSER);
    const known = callers.get(target as object);
    if (known !== undefined) return known;
    const caller = new MachineCaller(target as CallTarget);
    const methods: [string, CallMethod][] = [];
    const checks = new InputChecks((target as CallTarget).machineName);
    for (const [name, handler] of commands) {
      methods.push([name, checks.command(name, handler, caller.command)]);
    }
    const watches = new MachineWatches(target as CallTarget);
    for (const [name, { input: schema, since }] of queries) {
      const send: CallMethod = (input, options) => caller.query(name, since, input, options);
      const watch = (input?: unknown, options?: WaitOptions) =>
        watches.watch({ name, since, schema }, input, options);
      methods.push([name, Object.assign(checks.query(name, schema, send), { watch })]);
    }
    const calls = Object.fromEntries(methods);
    callers.set(target as object, calls);
    return calls;
  };
}

class MachineCaller {
  readonly #target: CallTarget;
  /** A session cannot read. */
  readonly #canRead: boolean;
  #commands: ReadonlySet<string> = new Set();

  constructor(target: CallTarget) {
    this.#target = target;
    this.#canRead = typeof target.read === 'function';
  }

  /** The usual call is no async function, which would add a tenth to its cost. */
  readonly command = (call: MachineCall, options?: WaitOptions): Promise<unknown> => {
    const [name, since] = call;
    if (since > 1 || (this.#canRead && !this.#commands.has(name))) {
      return this.#carefulCommand(call, options);
    }
    const proposed = this.#target.propose(call, options);
    return proposed.then(({ index, result }) => openReply(name, result, index));
  };

  async #carefulCommand(call: MachineCall, given: WaitOptions | undefined): Promise<unknown> {
    const [name, since] = call;
    const startMs = given === undefined ? 0 : systemClock.now();
    let options = given;
    if (this.#canRead && !this.#commands.has(name)) {
      await this.#checkCommand(name, given);
      options = remaining(given, startMs);
    }
    let { index, result } = await this.#target.propose(call, options);
    if (isEarly(result) && (await this.#awaitVersion(name, since, remaining(given, startMs)))) {
      ({ index, result } = await this.#target.propose(call, remaining(given, startMs)));
    }
    return openReply(name, this.#withLacking(result), index);
  }

  async query(name: string, since: number, input: unknown, given?: ReadOptions) {
    if (!this.#canRead) {
      const message = `${name}: a session answers no queries; call it on the node`;
      throw invalidArgument(message);
    }
    const call = callOf(name, QUERY, input, this.#target.machineName);
    const startMs = given === undefined ? 0 : systemClock.now();
    let reply = await this.#target.read(call, given);
    if (isEarly(reply) && (await this.#awaitVersion(name, since, remaining(given, startMs)))) {
      reply = await this.#target.read(call, remaining(given, startMs));
    }
    return openReply(name, this.#withLacking(reply));
  }

  /** A reply is the same on all members, so the caller adds which of them lack its version. */
  #withLacking(reply: MachineReply): MachineReply {
    if (!isEarly(reply)) return reply;
    const [waiting] = this.#target.metrics?.().health.waitingVersions ?? [];
    if (waiting === undefined) return reply;
    return [REFUSED, 'version', `${reply[2]}. It waits for ${waiting.lacking.join(', ')}`];
  }

  async #checkCommand(name: string, options: WaitOptions | undefined): Promise<void> {
    if (options !== undefined) checkOptions(name, options, WAIT);
    const { commands } = await this.#describe(name, options);
    this.#commands = new Set(commands);
    if (this.#commands.has(name)) return;
    const message =
      `${name}: the state machine of this member has no such command; it runs other code than ` +
      'the caller, or another machine';
    const details = { outcome: 'not-applied', retryable: true } as const;
    throw new CoxswainError('ERR_VERSION_UNSUPPORTED', message, details);
  }

  /** Resolves to false if some member runs older code, or if the version has not risen in time. */
  async #awaitVersion(name: string, since: number, options?: WaitOptions): Promise<boolean> {
    const startMs = systemClock.now();
    const endMs = startMs + Math.min(UPGRADE_WAIT_MS, options?.timeoutMs ?? Infinity) - POLL_MS;
    const canRise = () => this.#canRead && this.#target.status?.().machineUpgrade !== 'blocked';
    while (canRise() && systemClock.now() < endMs) {
      await pause(systemClock, POLL_MS, options?.signal);
      if ((await this.#describe(name, remaining(options, startMs))).version >= since) return true;
    }
    return false;
  }

  async #describe(name: string, options: WaitOptions = {}): Promise<MachineDescription> {
    const { signal, timeoutMs } = options;
    try {
      const reply = await this.#target.read(DESCRIBE, { signal, timeoutMs, consistency: 'local' });
      return openReply(name, reply) as MachineDescription;
    } catch (cause) {
      if (!(cause instanceof CoxswainError)) {
        const message = `${name}: the state machine behind this proposer is not from defineMachine`;
        throw invalidArgument(message, cause);
      }
      if (cause.outcome === 'not-applied') throw cause;
      const details = { outcome: 'not-applied', retryable: cause.retryable, cause } as const;
      throw new CoxswainError(cause.code, cause.message, details);
    }
  }
}

/** True if the call was refused because its version is not in force. */
function isEarly(reply: MachineReply | undefined): boolean {
  return reply?.[0] === REFUSED && reply[1] === 'version';
}
