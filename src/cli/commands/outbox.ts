// The command `outbox`, for the dead messages of a machine.
import { inspect } from 'node:util';
import { type CliCommand, type Invocation, table } from '../../argument-parser/index.ts';
import { printable } from '../../errors.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import {
  type DeadMessage,
  type DeadMessages,
  deadMessagesOf,
  type OutboxProposer,
} from '../../machines/defined/index.ts';
import { CONNECTION_FLAGS, withClient } from '../connection.ts';

const HEAD = ['ID', 'NAME', 'KEY', 'DEAD SINCE', 'ATTEMPTS', 'ERROR', 'INPUT'];
const BRIEF = { depth: 2, maxArrayLength: 5, maxStringLength: 100, breakLength: Infinity };
const LIMIT = 100;

export const outbox: CliCommand = {
  takes: 'MACHINE',
  summary: 'lists the dead messages of a machine, or retries or drops one',
  flags: {
    retry: { value: 'ID', help: 'gives this message its attempts again; or all' },
    drop: { value: 'ID', help: 'deletes this message, and runs neither done nor failed' },
    limit: { value: 'N', help: `lists at most this many; default ${LIMIT}` },
    ...CONNECTION_FLAGS,
  },
  run(call) {
    const [machine = ''] = call.args;
    const given = ['retry', 'drop', 'limit'].filter((flag) => call.text(flag) !== undefined);
    if (given.length > 1) throw invalidArgument(`--${given.join(' and --')} exclude each other`);
    return withClient(call, (client) => {
      const propose: OutboxProposer['propose'] = (request, options) =>
        client.propose({ type: 'machine', machine, call: request } as never, options) as never;
      return act(call, deadMessagesOf({ propose }));
    });
  },
};

async function act(call: Invocation, dead: DeadMessages) {
  const [retry, drop] = [call.text('retry'), call.text('drop')];
  if (retry === 'all') {
    const retried = await dead.retryAll();
    return call.report({ retried }, `retried: ${retried}`);
  }
  const id = retry ?? drop;
  if (id === undefined) return list(call, dead);
  if (!(await (retry === undefined ? dead.drop(id) : dead.retry(id)))) {
    throw invalidArgument(`no dead message has the id '${id}'`);
  }
  const done = retry === undefined ? 'dropped' : 'retried';
  return call.report({ [done]: 1 }, printable(`${done} ${id}`));
}

async function list(call: Invocation, dead: DeadMessages) {
  const limit = call.number('limit') ?? LIMIT;
  const messages: (DeadMessage & { readonly input: string })[] = [];
  let more = false;
  for await (const message of dead.list()) {
    more = messages.length >= limit;
    if (more) break;
    // JSON has no form for a bigint, a map or a cycle.
    messages.push({ ...message, input: inspect(message.input, BRIEF) });
  }
  const rows = messages.map(({ attempts, error, id, input, key = '-', name, sinceMs }) => {
    const since = new Date(sinceMs).toISOString();
    return [id, name, key, since, String(attempts), error?.message ?? '-', input];
  });
  const rest = more ? '\nand more: raise --limit' : '';
  return call.report({ messages, more }, table([HEAD, ...rows]) + rest);
}
