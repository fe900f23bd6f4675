// Amends the requests to an outbox with what only the leader knows: the leases that were kept, and
// how full its memory is. The log has the amended request, so a replay needs neither.
import type { ApplyContext } from '../../../contracts/index.ts';
import {
  type Exchange,
  inputOfCall,
  isBuiltIn,
  isOutboxRequest,
  libraryCommand,
  type MachineCall,
} from '../../index.ts';
import type { RequestAmender } from '../core/cluster-observer.ts';
import type { KeepLease } from '../core/commands.ts';
import type { SupervisedMachine } from '../core/supervised-machine.ts';
import { sizeOf } from '../state/machine-quota.ts';
import type { SupervisionDeps } from './dependencies.ts';
import { HandOutThrottle } from './hand-out-throttle.ts';
import { KeptLeases } from './kept-leases.ts';

export class OutboxRequests implements RequestAmender {
  readonly #deps: SupervisionDeps;
  readonly #leases = new KeptLeases();
  /** By machine. */
  readonly #throttles = new Map<string, HandOutThrottle>();

  constructor(deps: SupervisionDeps) {
    this.#deps = deps;
  }

  get #mayAmend(): boolean {
    for (const { isFull } of this.#throttles.values()) if (isFull) return true;
    return !this.#leases.isEmpty;
  }

  isOverfull(machine: string): boolean {
    return this.#throttles.get(machine)?.isOverfull === true;
  }

  keepLease(command: KeepLease, { timeMs }: ApplyContext): boolean {
    const isKnown = this.#deps.machine.find(command.machine) !== undefined;
    return isKnown && this.#leases.keep(command, timeMs);
  }

  /** `step` is a name such as `charge.done`. */
  ended({ commands, name }: SupervisedMachine, step: string): void {
    this.#throttleOf(name).ended(step.slice(0, step.lastIndexOf('.')), commands);
  }

  timerFired({ name }: SupervisedMachine): void {
    this.#throttles.get(name)?.timerFired();
  }

  measured({ commands, machine: { outbox = [] }, measured, name }: SupervisedMachine): void {
    const { clock, machine } = this.#deps;
    if (outbox.length === 0) return;
    const throttle = this.#throttleOf(name);
    const { limitBytes = 1, usedBytes = 0 } = machine.reachedQuota(name) ?? {};
    const span = [measured?.commands ?? commands, commands] as const;
    throttle.measured(sizeOf(measured).totalBytes, usedBytes / limitBytes, clock.now(), span);
  }

  amend(supervised: SupervisedMachine, call: MachineCall, entry: ApplyContext): MachineCall {
    if (!this.#mayAmend) return call;
    this.#leases.forgetEnded(entry.timeMs);
    const given = inputOfCall(call);
    if (!isBuiltIn(call) || !isOutboxRequest(given)) return call;
    const request = given.type === 'exchange' ? this.#throttled(supervised, given) : given;
    const kept = this.#leases.missingIn(supervised);
    if (kept.length > 0) return libraryCommand({ ...request, kept });
    return request === given ? call : libraryCommand(request);
  }

  #throttleOf(machine: string): HandOutThrottle {
    const throttle = this.#throttles.get(machine) ?? new HandOutThrottle();
    this.#throttles.set(machine, throttle);
    return throttle;
  }

  #throttled({ name: machine }: SupervisedMachine, request: Exchange): Exchange {
    const { clock, notices } = this.#deps;
    const { name } = request;
    const throttle = this.#throttles.get(machine);
    const room = throttle?.grant(name, request.room, clock.now()) ?? request.room;
    if (room === request.room) return request;
    if (throttle?.isSlowed(name)) {
      const message =
        `the messages '${name}' in the machine '${machine}' are held back, because the machine ` +
        'has reached its quota and their done or failed makes the state grow. They go on when ' +
        'there is room: see coxswain/docs/guide/large-states.md#quota';
      notices.tell('warn', `slowed ${machine} ${name}`, { machine, outbox: name }, message);
    }
    return { ...request, room };
  }
}
