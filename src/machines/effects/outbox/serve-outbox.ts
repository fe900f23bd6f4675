// Connects the rules of an outbox with the definition of its machine, for one logged request.
import type { ApplyContext } from '../../../contracts/index.ts';
import type { CheckedMessage, NamedFunction } from '../../definition/check-definition.ts';
import { unwrap } from '../../envelopes/envelopes.ts';
import { indexScope, type StepRule } from '../../values/large-map/index-scope.ts';
import type { StoredMessage } from './message-blocks.ts';
import { causeOfEnd } from './message-id.ts';
import type { MessageStore } from './message-store.ts';
import { serveOperator } from './operator-requests.ts';
import { exchange, keepLeases } from './outbox.ts';
import type { ExchangeReply, OperatorReply, OutboxRequest } from './outbox-calls.ts';
import type { MessageKinds, OutboxStep } from './outbox-step.ts';

/** A timer, `done` or `failed`. */
export interface FiredFunction {
  readonly name: string;
  readonly run: NamedFunction['run'];
  readonly input: () => unknown;
  /** The stored values from which `input` is made. */
  readonly wrapped: unknown;
  /** The IDs of the messages that it enqueues are derived from this. */
  readonly cause: string;
}

/** `done` or `failed`. */
export interface FiredEnd extends FiredFunction {
  readonly how: 'done' | 'failed';
  readonly message: string;
}

export interface OutboxHost {
  readonly store: MessageStore;
  readonly entry: ApplyContext;
  readonly kinds: MessageKinds;
  readonly fire: (fired: FiredEnd) => ReturnType<OutboxStep['run']>;
  /** Only a transactional machine has it. */
  readonly fireTimer?: (letter: StoredMessage) => ReturnType<OutboxStep['run']>;
  readonly reached?: OutboxStep['reached'];
  /** Returns the error for a message that the code lacks. */
  readonly lacks: (name: string) => Error;
}

export function serveOutbox(
  { entry, fire, fireTimer, kinds, lacks, reached, store }: OutboxHost,
  request: OutboxRequest,
): ExchangeReply | OperatorReply {
  const kindOf = (name: string): CheckedMessage => {
    const kind = kinds.get(name);
    if (kind === undefined) throw lacks(name);
    return kind;
  };
  const step: OutboxStep = {
    store,
    entry,
    kinds,
    kindOf,
    reached,
    isRevised: supports('revisedOutbox'),
    hasRecordedErrors: fireTimer !== undefined && supports('recordedErrors'),
    runTimer: (letter) => fireTimer?.(letter),
    run(message, [how, value]) {
      const { id, input, key, name } = message;
      const run = kindOf(name)[how];
      if (run === undefined) return undefined;
      const field = how === 'done' ? 'result' : 'error';
      const given = () => ({ id, key, input: unwrap(input), [field]: unwrap(value) });
      const wrapped = [id, key, input, value];
      const cause = causeOfEnd(how, message);
      return fire({
        name: `${name}.${how}`,
        run,
        input: given,
        wrapped,
        cause,
        how,
        message: name,
      });
    },
  };
  if (request.kept !== undefined && supports('keptLeases')) keepLeases(step, request.kept);
  if (request.type !== 'exchange') return serveOperator(step, request);
  const reply = exchange(step, request);
  const isPartial = request.isPartial === true && supports('partialExchanges');
  return isPartial ? { ...reply, logged: request.ended.length } : reply;
}

function supports(rule: StepRule): boolean {
  return indexScope()?.supports(rule) === true;
}
