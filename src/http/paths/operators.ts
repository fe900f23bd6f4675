// The paths for operators: status, members, leadership, locks and backups.
import { Writable } from 'node:stream';
import type { MembershipChange } from '../../contracts/index.ts';
import { type KvResult, refusalError } from '../../kv/index.ts';
import type { ChangeOptions } from '../../node/index.ts';
import { ownerIn } from '../access/lease-owners.ts';
import { isAllowed, namespaceOfLock, requireRight } from '../access/rights.ts';
import type { OutgoingResponse } from '../common/index.ts';
import { type ApiExchange, readFields } from '../exchange.ts';
import type { ServedNode } from '../options.ts';
import { jsonResponse } from '../responses.ts';
import { nameIn, present, QueryParameters, requireBarePath } from './request-parts.ts';

const CHANGES = ['add', 'learners', 'promote', 'demote', 'remove', 'move', 'replace'];
const MAX_LOCKS = 1000;
const BACKUP_HEADERS = { 'content-type': 'application/octet-stream', 'cache-control': 'no-store' };

export async function getStatus(exchange: ApiExchange): Promise<OutgoingResponse> {
  const node = nodeFor(exchange);
  const waiting = exchange.parts.release?.waiting() ?? [];
  const waitingVersions = waiting.length === 0 ? undefined : waiting;
  return json({ ...node.status(), revision: exchange.parts.gateway.revision, waitingVersions });
}

export async function getMembers(exchange: ApiExchange): Promise<OutgoingResponse> {
  const node = nodeFor(exchange);
  return json({ ...node.members(), leader: node.status().leader ?? null });
}

export async function changeMembers(exchange: ApiExchange): Promise<OutgoingResponse> {
  const node = nodeFor(exchange);
  const fields = await readFields(exchange, [...CHANGES, 'ifVersion', 'force']);
  const { force, ifVersion, ...change } = fields;
  const options = present({ force, ifVersion }) as ChangeOptions;
  const changed = await node.changeMembers(change as MembershipChange, options);
  return json({ ...changed, leader: node.status().leader ?? null });
}

export async function getLeader(exchange: ApiExchange): Promise<OutgoingResponse> {
  const { leader = null, term } = nodeFor(exchange).status();
  return json({ leader, term });
}

export async function transferLeadership(exchange: ApiExchange): Promise<OutgoingResponse> {
  const node = nodeFor(exchange);
  const { to } = await readFields(exchange, ['to']);
  return json(await node.transferLeadership(to as string | undefined));
}

/** One lock, or a page of those that are in use and that the token may see. */
export async function getLocks(exchange: ApiExchange): Promise<OutgoingResponse> {
  const { parts, principal, segments } = exchange;
  const { gateway } = parts;
  const lock = nameIn(segments);
  const after = new QueryParameters(exchange, lock === '' ? ['after'] : []).text('after') ?? '';
  if (lock !== '') {
    return json({
      name: lock,
      ...(await exchange.reader.read({ type: 'lock', lock })).lock,
    });
  }
  const { keys } = gateway;
  await gateway.catchUp({});
  const isShown = (name: string) =>
    name > after &&
    ownerIn(name) === undefined &&
    isAllowed(principal, 'read', namespaceOfLock(name));
  const names = keys.lockNames().filter(isShown).sort();
  const stateOf = (name: string) => ({ name, ...keys.query({ type: 'lock', lock: name }).lock });
  return json({ locks: names.slice(0, MAX_LOCKS).map(stateOf), more: names.length > MAX_LOCKS });
}

export async function evictHolders(exchange: ApiExchange): Promise<OutgoingResponse> {
  const { parts, principal, segments } = exchange;
  const holder = present({ token: new QueryParameters(exchange, ['holder']).number('holder') });
  const command = { type: 'evict', lock: nameIn(segments), ...holder };
  const result = (await parts.gateway.propose(principal, command, {})).result as KvResult;
  if (!result.ok) throw refusalError(result);
  return json({ evicted: result.evicted });
}

/** The status is sent with the first bytes, so that an earlier failure is an error response. */
export async function getBackup(exchange: ApiExchange): Promise<undefined> {
  const { ended, parts, request, response } = exchange;
  const node = nodeFor(exchange);
  await parts.gateway.catchUp({});
  if (request.method === 'HEAD') return void response.writeHead(200, BACKUP_HEADERS).end();
  const target = new Writable({
    write(chunk: Uint8Array, _encoding, done) {
      try {
        // A slow download may outlast its token.
        requireRight(parts.authenticator.principalOf(request), 'admin');
      } catch (error) {
        return done(error as Error);
      }
      if (!response.headersSent) response.writeHead(200, BACKUP_HEADERS);
      response.write(chunk, done);
    },
  });
  void ended.then(() => target.destroy());
  try {
    await node.backup(target, { signal: parts.closing });
    response.end();
  } catch (error) {
    if (!response.headersSent) throw error;
    // A response that ends normally would pass for a whole backup.
    response.destroy();
  }
  return undefined;
}

function nodeFor(exchange: ApiExchange): ServedNode {
  requireRight(exchange.principal, 'admin');
  requireBarePath(exchange);
  return exchange.parts.gateway.node;
}

function json(value: unknown): OutgoingResponse {
  return jsonResponse(JSON.stringify(value));
}
