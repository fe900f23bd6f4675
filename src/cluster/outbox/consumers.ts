// The consumers of one process, and the checks of `consume` and `deadMessages`.
import { bindContext, whenAborted } from '../../host/index.ts';
import { checkArgument, checkOptions, FUNCTION, oneOf } from '../../lib/check-arguments.ts';
import type { CustomProposer } from '../../machines/hosting/calls/custom-proposer.ts';
import {
  CONSUME_RULES,
  type ConsumeHandler,
  type ConsumeOptions,
  type ConsumerHandle,
} from '../../machines/hosting/outbox/consume-options.ts';
import { Consumer } from '../../machines/hosting/outbox/consumer.ts';
import { ConsumerGroup } from '../../machines/hosting/outbox/consumer-group.ts';
import type { Instance } from '../../machines/hosting/state/capture-state.ts';
import {
  type AnyDefinedMachine,
  type DeadMessages,
  deadMessagesOf,
  type HandedMessage,
} from '../../machines/index.ts';
import type { Backend } from '../backend.ts';

export interface ConsumersParts {
  readonly backend: Backend;
  readonly machines: ReadonlyMap<string, AnyDefinedMachine>;
  readonly proposerOf: (machine: string) => CustomProposer;
  readonly closing: AbortSignal;
}

export class Consumers {
  readonly #parts: ConsumersParts;
  readonly #all = new Set<Consumer>();
  readonly #groups = new Map<string, ConsumerGroup>();
  readonly #suspects = new Set<HandedMessage>();

  constructor(parts: ConsumersParts) {
    this.#parts = parts;
    whenAborted(parts.closing, () => {
      for (const consumer of this.#all) void consumer.stop();
    });
  }

  /** Throws ERR_INVALID_OPTION or ERR_CLOSED. */
  add(
    machine: string,
    name: string,
    handler: ConsumeHandler,
    options: ConsumeOptions,
  ): ConsumerHandle {
    const { backend, closing } = this.#parts;
    const { outbox = [] } = this.#machine('consume', machine).create() as Instance;
    const names = outbox.map((each) => each.name);
    checkArgument('consume: name', name, among(names, `a name in the outbox of '${machine}'`));
    checkArgument('consume: handler', handler, FUNCTION);
    checkOptions('consume', options, CONSUME_RULES);
    closing.throwIfAborted();
    const group = this.#groupOf(machine, name);
    const maxCommandBytes = () => backend.maxCommandBytes;
    const parts = {
      group,
      handler: bindContext(handler),
      suspects: this.#suspects,
      maxCommandBytes,
    };
    const consumer = new Consumer(parts, options);
    this.#all.add(consumer);
    void consumer.ended.then(() => this.#all.delete(consumer));
    return { stop: consumer.stop, [Symbol.asyncDispose]: consumer.stop };
  }

  dead(machine: string): DeadMessages {
    this.#machine('deadMessages', machine);
    return deadMessagesOf(this.#parts.proposerOf(machine));
  }

  /** After a fault nothing can be logged, so no handler is waited for. */
  abandon(fault: Error): void {
    for (const consumer of this.#all) consumer.abandon(fault);
  }

  /** Call it when closing has begun. It never rejects. */
  async ended(): Promise<void> {
    await Promise.all([...this.#all].map(({ ended }) => ended));
  }

  #groupOf(machine: string, name: string): ConsumerGroup {
    const { backend, proposerOf } = this.#parts;
    const { clock, logger } = backend;
    const key = JSON.stringify([machine, name]);
    const group =
      this.#groups.get(key) ??
      new ConsumerGroup({ proposer: proposerOf(machine), name, clock, logger });
    this.#groups.set(key, group);
    return group;
  }

  #machine(call: string, name: string): AnyDefinedMachine {
    const { machines } = this.#parts;
    const rule = among([...machines.keys()], 'a defined machine in the option machines');
    checkArgument(`${call}: machine`, name, rule);
    return machines.get(name) as AnyDefinedMachine;
  }
}

function among(names: readonly string[], what: string): ReturnType<typeof oneOf> {
  return names.length > 0
    ? oneOf(...names)
    : { accepted: `${what}, which has none`, accepts: () => false };
}
