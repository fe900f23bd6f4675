// What the command `outbox` does. It needs the code of machines, so it is imported on use.
import { inspect } from 'node:util';
import { CoxswainError, printable } from '../../errors.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import {
  type DeadMessage,
  type DeadMessages,
  deadMessagesOf,
  type OutboxProposer,
  outboxMessagesOf,
  refusalOf,
  retryDeadMessages,
  retryDeadTimers,
} from '../../machines/index.ts';
import { type Invocation, table } from '../argument-parser/index.ts';

const HEAD = ['ID', 'NAME', 'KEY', 'DEAD SINCE', 'ATTEMPTS', 'ERROR', 'INPUT'];
const BRIEF = { depth: 2, maxArrayLength: 5, maxStringLength: 100, breakLength: Infinity };
/** How many dead letters are searched for timers. Each page of them costs a log entry. */
const COUNTED = 2000;

export async function act(
  call: Invocation,
  proposer: OutboxProposer,
  limit: number,
): Promise<undefined> {
  const [retry, cancel, drop] = ['retry', 'cancel', 'drop'].map((flag) => call.text(flag));
  const [dead, messages] = [deadMessagesOf(proposer), outboxMessagesOf(proposer)];
  const report = (done: string, id: string) =>
    call.report({ [done]: 1 }, printable(`${done} ${id}`));
  const timer = call.text('retry-timers');
  if (timer !== undefined) return reportRetries(call, await retryDeadTimers(proposer, timer));
  if (retry === 'all') return reportRetries(call, await retryDeadMessages(proposer));
  if (retry !== undefined) {
    if (!(await messages.retry(retry))) throw refusalOf(retry, 'due');
    return report('retried', retry);
  }
  if (cancel !== undefined) {
    await messages.cancel(cancel);
    return report('cancelled', cancel);
  }
  if (drop === undefined) return list(call, dead, limit);
  if (await dead.drop(drop)) return report('dropped', drop);
  const advice = 'Use --cancel for a pending or running message';
  throw invalidArgument(`no dead letter has the id '${drop}'. ${advice}`);
}

function reportRetries(call: Invocation, counts: Awaited<ReturnType<typeof retryDeadMessages>>) {
  const { retried, stillDead } = counts;
  if (stillDead === 0) return call.report({ retried }, `retried: ${retried}`);
  const message =
    `retried: ${retried}, still dead: ${stillDead}. Their timer, done or failed has thrown ` +
    'again, or the active version lacks their name. Release a fix, and retry them again';
  throw new CoxswainError('ERR_CONDITION', message, { outcome: 'applied' });
}

async function list(call: Invocation, dead: DeadMessages, limit: number) {
  const messages: (DeadMessage & { readonly input: string })[] = [];
  let [counted, timers, isCut] = [0, 0, false];
  for await (const message of dead.list()) {
    isCut = counted >= Math.max(limit, COUNTED);
    if (isCut) break;
    if (message.timer !== undefined) timers++;
    if (++counted > limit) continue;
    // JSON has no form for a bigint, a map or a cycle.
    const result = 'result' in message && { result: inspect(message.result, BRIEF) };
    messages.push({ ...message, input: inspect(message.input, BRIEF), ...result });
  }
  const hasResults = messages.some((message) => 'result' in message);
  const rows = messages.map(({ attempts, error, id, input, key = '-', name, result, sinceMs }) => {
    const since = new Date(sinceMs).toISOString();
    const row = [id, name, key, since, String(attempts), error?.message ?? '-', input];
    return hasResults ? [...row, String(result ?? '-')] : row;
  });
  const head = hasResults ? [...HEAD, 'RESULT'] : HEAD;
  const more = isCut || counted > limit;
  const rest = more ? '\nand more: raise --limit' : '';
  const among = isCut ? `the first ${counted}` : counted;
  const share = `\ntimers: ${timers} of ${among} dead letters. --retry all skips the timers`;
  const text = table([head, ...rows]) + rest + (timers > 0 ? share : '');
  return call.report({ messages, more, ...(timers > 0 && { timers }) }, text);
}
