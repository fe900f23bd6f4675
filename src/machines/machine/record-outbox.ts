// Serves a request to the outbox on the leader, and records the steps that the request leads to.
//
// Members serve the logged request again. So if the budget ends before the request does, the leader
// logs a shorter request, which leads to exactly the steps that have run.

import type { CheckedDefinition, NamedFunction } from '../definition/check-definition.ts';
import type { StoredMessage } from '../effects/outbox/message-blocks.ts';
import type { PlacedContext } from '../effects/outbox/message-id.ts';
import type { MessageStore } from '../effects/outbox/message-store.ts';
import type { OutboxRequest } from '../effects/outbox/outbox-calls.ts';
import { type FiredEnd, serveOutbox } from '../effects/outbox/serve-outbox.ts';
import { unwrap } from '../envelopes/envelopes.ts';
import { indexScope } from '../values/large-map/index-scope.ts';
import { errorOf, policyOf } from './apply-changes.ts';
import type { RecordedPolicy, RecordedRequest } from './change-set.ts';
import { NoRoom, type StepOutcome, type StepRecorder, type StepToRun } from './step-recorder.ts';

export interface OutboxRecording {
  readonly store: MessageStore;
  readonly entry: PlacedContext;
  readonly definition: CheckedDefinition;
  readonly steps: StepRecorder;
  readonly runStep: (step: StepToRun) => StepOutcome;
}

/** The leader's definition does not have what the message of this error names. */
export class LackingCode extends Error {}

/**
 * With `isShortened`, the store has stopped in the middle of the request. Throws `LackingCode`, or
 * `NoRoom` if the consumer has to send fewer results.
 */
export function recordOutbox(
  { definition, entry, runStep, steps, store }: OutboxRecording,
  given: OutboxRequest,
): { readonly outbox: RecordedRequest; readonly isShortened: boolean } {
  const request = limitedTo(definition, store, given);
  const policies = new Map<string, RecordedPolicy>();
  const get = (name: string) => {
    const kind = definition.outbox.get(name);
    if (kind === undefined || policies.has(name)) return kind;
    policies.set(name, policyOf(name, kind));
    steps.reserve(policies.get(name));
    return kind;
  };
  const take = (step: StepToRun) => {
    if (!steps.hasBudget) throw new NoRoom();
    // The dead letter must get the same error here as on the other members.
    const error = runStep(step).isFailed ? steps.steps.at(-1)?.error : undefined;
    return error && { error: errorOf(error) };
  };
  let position = 0;
  const host = {
    store,
    entry,
    kinds: { get, has: (name: string) => get(name) !== undefined },
    lacks: (name: string) => new LackingCode(`the message '${name}'`),
    fire: ({ cause, how: kind, input, message: name, run, wrapped }: FiredEnd) =>
      take({ kind, name, run, input: input(), freshInput: input, wrapped, cause }),
    fireTimer: (letter: StoredMessage) => take(stepOfDeadTimer(definition, letter)),
    reached(next: number) {
      position = next;
    },
  };
  steps.reserve(request);
  steps.isShared = request.type === 'exchange' && request.ended.length > 1;
  let shorter: OutboxRequest | undefined;
  try {
    serveOutbox(host, request);
  } catch (error) {
    shorter = error instanceof NoRoom && position > 0 ? shortened(request, position) : undefined;
    if (shorter === undefined) throw error;
  }
  const outbox = { request: shorter ?? request, policies: [...policies.values()] };
  return { outbox, isShortened: shorter !== undefined };
}

/**
 * A leader hands out no message whose result it could not take. It retries a timer only by its ID,
 * because a timer may have thrown to refuse its work, and only if the definition has that timer.
 */
function limitedTo(
  { outbox, timers }: CheckedDefinition,
  store: MessageStore,
  request: OutboxRequest,
): OutboxRequest {
  if (request.type === 'exchange')
    return outbox.has(request.name) ? request : { ...request, room: 0 };
  if (request.type !== 'retry') return request;
  const isAll = request.id === undefined;
  if (isAll && indexScope()?.supports('skippedTimers')) return { ...request, skipsTimers: true };
  // Older members also pass over these timers, but count them as still dead.
  const isUnknown = (name: string) => store.countsOf(name).dead > 0 && (isAll || !timers.has(name));
  const unknownTimers = [...store.names()].filter(isUnknown);
  return unknownTimers.length === 0 ? request : { ...request, unknownTimers };
}

/** Undefined if the consumer would believe that all its results are logged. */
function shortened(request: OutboxRequest, count: number): OutboxRequest | undefined {
  if (request.type !== 'exchange') return { ...request, limit: count };
  const { acceptsPart, ended, room } = request;
  if (acceptsPart !== true) return undefined;
  const left = Math.max(0, room - (ended.length - count));
  return { ...request, ended: ended.slice(0, count), room: left, isPartial: true };
}

function stepOfDeadTimer(
  { timers }: CheckedDefinition,
  { input, name, outcome }: StoredMessage,
): StepToRun {
  const { run } = timers.get(name) as NamedFunction;
  const cause = outcome?.[1] as string;
  return { kind: 'timer', name, run, input: unwrap(input), wrapped: input, cause };
}
