// The path that lists who follows a namespace with `live`.
import { CoxswainError } from '../../errors.ts';
import type { KvMachine } from '../../kv/index.ts';
import { requireKey } from '../access/rights.ts';
import { CATCH_UP } from '../calls/long-polls.ts';
import { badRequest, type OutgoingResponse } from '../common/index.ts';
import type { ApiExchange } from '../exchange.ts';
import { mergeReaders, type ReaderList } from '../readers/reader-list.ts';
import { jsonResponse } from '../responses.ts';
import { keyOrNamespaceOf } from './request-parts.ts';

export async function getReaders(exchange: ApiExchange): Promise<OutgoingResponse> {
  const { key, namespace } = keyOrNamespaceOf(exchange);
  if (key !== '' || exchange.query !== '') {
    throw badRequest('the path must end with the namespace, and takes no parameters');
  }
  requireKey(exchange.principal, 'read', namespace);
  const { gateway, readers } = exchange.parts;
  const { keys, node } = gateway;
  const { id, learners, voters } = node.status();
  const others = [...voters, ...learners].filter((member) => member !== id);
  const ask = async (member: string) =>
    [member, await readers.peers?.ask(member, namespace)] as const;
  // The list matters most in an outage, so without a leader this member's own keys must do.
  const caughtUp = gateway.catchUp(CATCH_UP).catch(() => undefined);
  const answers = await Promise.all(others.map(ask));
  await caughtUp;
  answers.push([id, readers.table.list(namespace)]);
  const merged = mergeReaders(answers, (revision) => isUnchanged(keys, namespace, revision));
  const list: ReaderList = { revision: keys.revision, ...merged };
  return jsonResponse(JSON.stringify(list));
}

/** False also if the changes since that revision are no longer stored. */
function isUnchanged(keys: KvMachine, namespace: string, revision: number): boolean {
  if (revision >= keys.revision) return true;
  try {
    return keys.changeAfter(revision, { name: `${namespace}/`, isPrefix: true }) === undefined;
  } catch (error) {
    if (error instanceof CoxswainError && error.code === 'ERR_COMPACTED') return false;
    throw error;
  }
}
