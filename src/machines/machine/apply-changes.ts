// Applies the effects of a change set, and hands on its rows. It runs no user code.
// Members call it for a committed entry, and the leader also for an entry that is only logged.
import type { ApplyContext } from '../../contracts/index.ts';
import type { CheckedMessage } from '../definition/check-definition.ts';
import type { RecordWriter } from '../effects/call-records.ts';
import { addDeadTimer, cancelDeadTimer } from '../effects/outbox/dead-timers.ts';
import { addMessage, cancelMessage, endCancellations } from '../effects/outbox/outbox.ts';
import { serveOutbox } from '../effects/outbox/serve-outbox.ts';
import type { PendingTimer } from '../effects/timers.ts';
import { type MachineReply, RETURNED } from '../envelopes/envelopes.ts';
import type { MachineContents } from '../state/machine-snapshot.ts';
import {
  CANCEL_MESSAGE,
  type ChangeSet,
  DELETE_TIMER,
  ENQUEUE,
  FAIL_TIMER,
  KEEP_REPLY,
  type RecordedEffect,
  type RecordedError,
  type RecordedPolicy,
  type RecordedStep,
  replyOfStep,
  SET_DATE,
} from './change-set.ts';

export interface EffectStores extends Pick<MachineContents, 'messages' | 'timers'> {
  readonly records: RecordWriter;
}

const RECORDED = (): undefined => undefined;

/** `takeRows` is called for each step, with its position. Returns the reply for the caller. */
export function applyChanges(
  stores: EffectStores,
  set: ChangeSet,
  { machineVersion, term }: Pick<ApplyContext, 'machineVersion' | 'term'>,
  takeRows: (step: RecordedStep, at: number) => void,
): MachineReply {
  const { aheadMs, index, outbox, reply, steps, timeMs } = set;
  const wallMs = timeMs + aheadMs;
  const entry = { index, term, timeMs, wallMs, machineVersion, session: undefined, random };
  let at = 0;
  const takeNext = () => {
    const step = steps[at] as RecordedStep;
    const { effects, error } = step;
    for (const effect of effects) {
      if (effect[0] === KEEP_REPLY) {
        stores.records.add(effect[1], timeMs + effect[2], replyOfStep(set, at) as MachineReply);
      } else applyEffect(stores, effect, { ...entry, index: index + at }, error);
    }
    takeRows(step, at++);
    return error && { error: errorOf(error) };
  };
  endCancellations(stores.messages, entry);
  stores.records.expire(timeMs);
  if (outbox === undefined) {
    while (at < steps.length) takeNext();
    return reply as MachineReply;
  }
  const { policies, request } = outbox;
  const host = { store: stores.messages, entry, kinds: new Map(policies.map(kindOf)) };
  const lacks = (name: string) => new Error(`a change set lacks the settings of '${name}'`);
  return [RETURNED, serveOutbox({ ...host, fire: takeNext, fireTimer: takeNext, lacks }, request)];
}

/** Its stack is that of the leader on which the step has run. */
export function errorOf([name, message, code, stack]: RecordedError): Error {
  const error = Object.assign(new Error(message), { name, stack: stack ?? `${name}: ${message}` });
  return code === undefined ? error : Object.assign(error, { code });
}

export function policyOf(name: string, kind: CheckedMessage): RecordedPolicy {
  const { attempts, delays, done, failed } = kind;
  return [name, attempts, delays.firstMs, delays.maxMs, done !== undefined, failed !== undefined];
}

function kindOf(policy: RecordedPolicy): readonly [string, CheckedMessage] {
  const [name, attempts, firstMs, maxMs, hasDone, hasFailed] = policy;
  const [done, failed] = [hasDone ? RECORDED : undefined, hasFailed ? RECORDED : undefined];
  return [name, { attempts, delays: { firstMs, maxMs }, done, failed, given: {} }];
}

/** `error` is that of the step. */
export function applyEffect(
  { messages, timers }: EffectStores,
  effect: Exclude<RecordedEffect, { 0: typeof KEEP_REPLY }>,
  entry: ApplyContext,
  error: RecordedError | undefined,
): void {
  if (effect[0] === DELETE_TIMER) {
    if (!timers.delete(effect[1])) cancelDeadTimer(messages, effect[1]);
  } else if (effect[0] === FAIL_TIMER) {
    const timer = { ...(timers.get(effect[1]) as PendingTimer), cause: effect[2] };
    timers.delete(timer.id);
    addDeadTimer(messages, entry, timer, errorOf(error as RecordedError));
  } else if (effect[0] === CANCEL_MESSAGE) cancelMessage(messages, entry, effect[1]);
  else if (effect[0] === ENQUEUE) {
    const [, id, name, key, input, cause] = effect;
    addMessage(messages, entry, id, { name, key, input: kept(input), cause }, entry.index);
  } else timers.add(effect[1], effect[2], kept(effect[3]), effect[4], effect[0] === SET_DATE);
}

/** Bytes from the log may be a view of a buffer that is much longer. */
function kept(input: unknown): unknown {
  return input instanceof Uint8Array ? new Uint8Array(input) : input;
}

function random(): never {
  throw new Error('a change set is applied without random numbers');
}
