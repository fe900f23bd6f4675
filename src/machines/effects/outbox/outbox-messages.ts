// Cancels and retries single messages of one machine, in whatever state they are.
import type { WaitOptions } from '../../../contracts/index.ts';
import { CoxswainError } from '../../../errors.ts';
import { checkArgument, checkOptions, TEXT, WAIT } from '../../../lib/check-arguments.ts';
import { clip } from '../../../lib/clip.ts';
import {
  callOutbox,
  type MessageChange,
  type OperatorReply,
  type OutboxProposer,
} from './outbox-calls.ts';

/**
 * The messages in the outbox of a machine, by the ID that `enqueue` returns. Both methods need
 * `write`. They reject with ERR_CONDITION if the ID is unknown, or if its message has ended.
 */
export interface OutboxMessages {
  /**
   * Deletes a pending or running message, or a dead letter. Neither `done` nor `failed` runs
   * afterwards. The `signal` of a running handler aborts, but the handler may already have had its
   * effect.
   */
  cancel(id: string, options?: WaitOptions): Promise<void>;
  /**
   * Ends the delay of a pending message, or retries a dead letter. Resolves with false if the
   * message is already due, and only waits for a consumer or for an earlier message with its key.
   * Rejects with ERR_CONDITION if the message is running, or if `done` or `failed` throws again.
   */
  retry(id: string, options?: WaitOptions): Promise<boolean>;
}

const MAX_SHOWN_ID = 100;
const REFUSALS: Readonly<Record<Exclude<MessageChange, 'changed'>, string>> = {
  unknown: 'is not in the outbox: it has ended or was cancelled, or the ID is wrong',
  running: 'is running, so it cannot be retried now',
  due: 'is already due. It waits for a consumer, or for an earlier message with its key',
  threw: 'is still a dead letter, because its timer, done or failed has thrown again',
  undeclared: 'is still a dead letter, because the active version of the machine lacks its name',
};

export function outboxMessagesOf(proposer: OutboxProposer): OutboxMessages {
  const change = async (method: keyof OutboxMessages, id: string, options: WaitOptions = {}) => {
    checkArgument(`${method}: id`, id, TEXT);
    checkOptions(method, options, WAIT);
    const type = method === 'cancel' ? 'drop' : 'retry';
    const request = { type, id, after: 0, limit: 1, inAnyState: true } as const;
    const reply = (await callOutbox(proposer, request, options)) as OperatorReply | undefined;
    if (reply === undefined) throw refusalOf(id, 'unknown');
    if (reply.count > 0) return true;
    if (reply.change === 'due') return false;
    throw reply.change === undefined ? needsUpgrade(id) : refusalOf(id, reply.change as 'unknown');
  };
  return {
    cancel: async (id, options) => void (await change('cancel', id, options)),
    retry: (id, options) => change('retry', id, options),
  };
}

export function refusalOf(id: string, why: keyof typeof REFUSALS): CoxswainError {
  const message = `the message '${clip(id, MAX_SHOWN_ID)}' ${REFUSALS[why]}`;
  const outcome = why === 'threw' ? 'applied' : 'not-applied';
  return new CoxswainError('ERR_CONDITION', message, { outcome });
}

function needsUpgrade(id: string): CoxswainError {
  const message =
    `no dead letter has the ID '${clip(id, MAX_SHOWN_ID)}'. Pending and running messages can be ` +
    'cancelled or retried once every member runs coxswain 0.4.0 or later';
  return new CoxswainError('ERR_VERSION_UNSUPPORTED', message, { outcome: 'not-applied' });
}
