// The caller's side of a defined machine: a method for each command and each query.
//
// A member stops at a command that its code lacks, since others may have run it. If no member has
// the command, as when a caller has newer code or the wrong machine, all of them would stop, and
// again at each restart. So a caller first asks its member which commands it has.

import type { Clock, Proposer, ReadOptions, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import { andThen, closeSignalOf, pauseCall, SendOrder, systemClock } from '../../host/index.ts';
import { checkArgument, checkOptions, WAIT, withMethods } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import type { WaitingVersion } from '../abilities/index.ts';
import type { CheckedDefinition } from '../definition/check-definition.ts';
import {
  type CallMethod,
  type CheckedCall,
  InputChecks,
  inTime,
  remaining,
} from '../definition/input-checks.ts';
import {
  DESCRIBE,
  KEYS_NOT_ACTIVE,
  keyOfCall,
  type MachineCall,
  type MachineDescription,
  type MachineReply,
  nameOfCall,
  notActive,
  QUERY,
  REFUSED,
  refusalIn,
  sinceOfCall,
} from '../envelopes/envelopes.ts';
import { openReply } from '../envelopes/open-reply.ts';
import { awaitedIn } from '../releases/additions/not-created.ts';
import { MachineWatches } from './watches.ts';

type CallTarget = Proposer<MachineCall, MachineReply, MachineCall, MachineReply> & {
  /** The name of the machine in `openCluster`. */
  readonly machineName?: string;
  /** Default: the clock of the system. */
  readonly clock?: Clock;
  readonly requestTimeoutMs?: number | undefined;
  status?(): { readonly machineUpgrade?: string };
  metrics?(): { readonly health: { readonly waitingVersions?: readonly WaitingVersion[] } };
};

const PROPOSER = withMethods('propose');
/** How long a call waits for a version that may soon be activated, as in a new cluster. */
const UPGRADE_WAIT_MS = 2000;
const POLL_MS = 10;
const MAX_POLL_MS = 250;
/** While a cluster takes no raw input, its callers ask again after this time. */
const RAW_POLL_MS = 1000;
/** The default of `requestTimeoutMs`. */
const DEFAULT_MS = 10_000;

/** Returns `on` for one definition. */
export function createBinder(definition: CheckedDefinition): (to: unknown) => object {
  const { commands, queries } = definition;
  const callers = new WeakMap<object, object>();
  return (target) => {
    checkArgument('on: proposer', target, PROPOSER);
    const known = callers.get(target as object);
    if (known !== undefined) return known;
    const caller = new MachineCaller(target as CallTarget);
    const { clock = systemClock, machineName } = target as CallTarget;
    const methods: [string, CallMethod][] = [];
    const checks = new InputChecks(machineName, clock, closeSignalOf(target as object));
    for (const [name, handler] of commands) {
      methods.push([name, checks.command(name, handler, caller.command)]);
    }
    const watches = new MachineWatches(target as CallTarget);
    for (const [name, { input: schema, since }] of queries) {
      const send = (call: CheckedCall, options?: ReadOptions) => caller.query(call, since, options);
      const toCall = (input: unknown, subject: string) =>
        andThen(checks.checkOf(name, QUERY, schema, subject)(input), caller.toWatch);
      const watch = (input?: unknown, options?: WaitOptions) =>
        watches.watch({ name, since, toCall }, input, options);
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
  readonly #clock: Clock;
  readonly #order = new SendOrder();
  readonly #blocked = new SendOrder();
  /** The commands and the active version, as the member last described them. */
  #commands: ReadonlySet<string> = new Set();
  #version = 1;
  #takesRaw = false;
  /** When to ask the member whether the leader parses raw input. */
  #rawDueMs: number;
  #hasWaitedInVain = false;
  /** The version that was active when a wait last failed. Only later commands can be blocked. */
  #blockedAbove = 1;
  /** The latest lookup of the commands, until the code that has caused it returns. */
  #lookup: (WaitOptions & { readonly done: Promise<void> }) | undefined;

  constructor(target: CallTarget) {
    this.#target = target;
    this.#canRead = typeof target.read === 'function';
    this.#clock = target.clock ?? systemClock;
    const mayTakeRaw = this.#canRead && target.machineName !== undefined;
    this.#rawDueMs = mayTakeRaw ? Number.NEGATIVE_INFINITY : Number.POSITIVE_INFINITY;
  }

  get #isRawUnknown(): boolean {
    return !this.#takesRaw && this.#clock.now() >= this.#rawDueMs;
  }

  /** A command with an idempotency key is refused only after a fresh answer. */
  #mustAskForRaw({ raw }: CheckedCall): boolean {
    return this.#isRawUnknown || (!this.#takesRaw && this.#canRead && keyOfCall(raw) !== undefined);
  }

  /** The usual call is no async function, which would add a tenth to its cost. */
  readonly command = (call: CheckedCall, options?: WaitOptions): Promise<unknown> => {
    const name = nameOfCall(call.parsed);
    const since = sinceOfCall(call.parsed);
    const isKnown = !this.#canRead || (since <= this.#version && this.#commands.has(name));
    const mustWait =
      this.#order.isBusy || this.#mustAskForRaw(call) || this.#isBehindBlocked(since);
    return isKnown && !mustWait ? this.#send(call, options) : this.#sendInOrder(call, options);
  };

  #send({ parsed, raw }: CheckedCall, options: WaitOptions | undefined): Promise<unknown> {
    if (!this.#takesRaw && keyOfCall(raw) !== undefined) {
      return new Promise(() => openReply(nameOfCall(raw), KEYS_NOT_ACTIVE));
    }
    const call = this.#takesRaw ? raw : parsed;
    const proposed = this.#target.propose(call, options);
    return proposed.then(({ index, result }) =>
      openReply(nameOfCall(call), this.#withLacking(result), index),
    );
  }

  /**
   * Later commands wait while this one is looked up, and while it waits for its version. Once such
   * a wait has been in vain, a release is under way. From then on only the commands of that
   * release wait for each other, so that the old ones go on.
   */
  async #sendInOrder(call: CheckedCall, given: WaitOptions | undefined): Promise<unknown> {
    const name = nameOfCall(call.parsed);
    const since = sinceOfCall(call.parsed);
    if (given !== undefined) checkOptions(name, given, WAIT);
    const clock = this.#clock;
    const startMs = clock.now();
    const left = () => remaining(given, startMs, clock);
    const awaitVersion = async (earlier: Promise<unknown>) => {
      if (!(await this.#awaitVersion(name, since, left()))) this.#block();
      await inTime(name, earlier, left(), clock);
    };
    const isBlocked = since > this.#version && this.#hasWaitedInVain;
    const prepare = async (earlier: Promise<unknown>) => {
      if (!this.#commands.has(name) || this.#mustAskForRaw(call))
        await this.#checkCommand(name, given);
      await (isBlocked ? inTime(name, earlier, left(), clock) : awaitVersion(earlier));
    };
    const send = async () => {
      const hasWaitedLong = clock.now() - startMs > (given?.timeoutMs ?? Infinity) / 2;
      if (since <= this.#version || !hasWaitedLong) return this.#send(call, left());
      // The same refusal from the cluster might come too late, and leave the outcome unknown.
      return openReply(name, this.#withLacking(notActive(since, this.#version)));
    };
    const isLate = () => isBlocked || this.#isBehindBlocked(since);
    return this.#order.send(prepare, () =>
      isLate() ? this.#blocked.send(awaitVersion, send) : send(),
    );
  }

  #block(): void {
    // Calls that still wait from the release before must not be overtaken.
    if (!this.#blocked.isBusy) this.#blockedAbove = this.#version;
    this.#hasWaitedInVain = true;
  }

  #isBehindBlocked(since: number): boolean {
    return since > this.#blockedAbove && this.#blocked.isBusy;
  }

  async query({ parsed, raw }: CheckedCall, since: number, given?: ReadOptions) {
    const name = nameOfCall(parsed);
    if (!this.#canRead) {
      const message = `${name}: a session answers no queries; call it on the node`;
      throw invalidArgument(message);
    }
    const startMs = given === undefined ? 0 : this.#clock.now();
    const left = () => remaining(given, startMs, this.#clock);
    const asks = this.#isRawUnknown;
    if (asks) await this.#lookUp(name, given);
    const call = this.#takesRaw ? raw : parsed;
    let reply = await this.#target.read(call, asks ? left() : given);
    if (isEarly(reply) && (await this.#awaitVersion(name, since, left()))) {
      reply = await this.#target.read(call, left());
    }
    if (awaitedIn(reply) !== undefined) reply = await this.#awaitAddition(call, reply, left());
    return openReply(name, this.#withLacking(reply));
  }

  /** A watch outlasts an outage, so it goes on with the parsed input if no member answers. */
  readonly toWatch = ({ parsed, raw }: CheckedCall): MachineCall | Promise<MachineCall> => {
    const choose = () => (this.#takesRaw ? raw : parsed);
    return this.#isRawUnknown ? this.#lookUp(nameOfCall(raw), {}).then(choose, choose) : choose();
  };

  /** A build is awaited for the whole timeout, but another leader only briefly. */
  async #awaitAddition(call: MachineCall, refusal: MachineReply, options: ReadOptions | undefined) {
    const clock = this.#clock;
    const startMs = clock.now();
    const endMs = startMs + (options?.timeoutMs ?? this.#target.requestTimeoutMs ?? DEFAULT_MS);
    let [reply, buildingMs] = [refusal, startMs];
    for (let pauseMs = POLL_MS; awaitedIn(reply); pauseMs = Math.min(2 * pauseMs, MAX_POLL_MS)) {
      if (awaitedIn(reply) === 'build') buildingMs = clock.now();
      // The last read needs some time of its own.
      if (clock.now() > Math.min(endMs - 2 * pauseMs, buildingMs + UPGRADE_WAIT_MS)) break;
      await pauseCall(this.#target, clock, pauseMs, options?.signal);
      reply = await this.#target.read(call, remaining(options, startMs, clock));
    }
    return reply;
  }

  /** A reply is the same on all members, so the caller adds which of them lack its version. */
  #withLacking(reply: MachineReply): MachineReply {
    if (!isEarly(reply)) return reply;
    const [waiting] = this.#target.metrics?.().health.waitingVersions ?? [];
    if (waiting === undefined) return reply;
    return [
      REFUSED,
      'version',
      `${refusalIn(reply)?.message}. It waits for ${waiting.lacking.join(', ')}`,
    ];
  }

  /** A burst of first calls shares one lookup, and so one wait for a machine that is starting. */
  #lookUp(name: string, options: WaitOptions | undefined): Promise<void> {
    const { signal, timeoutMs } = options ?? {};
    const last = this.#lookup;
    if (last && last.signal === signal && last.timeoutMs === timeoutMs) return last.done;
    this.#lookup = { signal, timeoutMs, done: this.#describe(name, options) };
    void Promise.resolve().then(() => {
      this.#lookup = undefined;
    });
    return this.#lookup.done;
  }

  async #checkCommand(name: string, options: WaitOptions | undefined): Promise<void> {
    await this.#lookUp(name, options);
    if (this.#commands.has(name)) return;
    const message =
      `${name}: the state machine of this member has no such command; it runs another build than ` +
      'the caller, or another machine';
    const details = { outcome: 'not-applied', retryable: true } as const;
    throw new CoxswainError('ERR_VERSION_UNSUPPORTED', message, details);
  }

  /** Resolves to false if some member runs older code, or if the version has not risen in time. */
  async #awaitVersion(name: string, since: number, options?: WaitOptions): Promise<boolean> {
    const clock = this.#clock;
    const startMs = clock.now();
    // The call itself needs some of its time.
    const endMs = startMs + Math.min(UPGRADE_WAIT_MS, options?.timeoutMs ?? Infinity) - 2 * POLL_MS;
    const canRise = () => this.#target.status?.().machineUpgrade !== 'blocked';
    while (since > this.#version) {
      await this.#describe(name, remaining(options, startMs, clock));
      if (since <= this.#version) break;
      if (!canRise() || clock.now() >= endMs) return false;
      await pauseCall(this.#target, clock, POLL_MS, options?.signal);
    }
    return true;
  }

  async #describe(name: string, options: WaitOptions = {}): Promise<void> {
    const { signal, timeoutMs } = options;
    try {
      const reply = await this.#target.read(DESCRIBE, { signal, timeoutMs, consistency: 'local' });
      const { commands, takesRaw, version } = openReply(name, reply) as MachineDescription;
      this.#takesRaw = takesRaw === true;
      this.#rawDueMs = Math.max(this.#rawDueMs, this.#clock.now() + RAW_POLL_MS);
      this.#commands = new Set(commands);
      if (version > this.#version) this.#hasWaitedInVain = false;
      this.#version = version;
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

/** True if the call was refused because its version is not active. */
function isEarly(reply: MachineReply): boolean {
  return refusalIn(reply)?.reason === 'version';
}
