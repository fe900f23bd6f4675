// The paths at which an operator reads and corrects the data of a defined machine. They bypass the
// machine's own queries and commands, so all of them need an admin.
import { isPlainObject } from '../../lib/check-arguments.ts';
import { checkJson } from '../../lib/json-syntax.ts';
import {
  type ListRequest,
  type PageRequest,
  type PatchOrder,
  type RangeOptions,
  readTypedInput,
} from '../../machines/index.ts';
import { requireRight } from '../access/rights.ts';
import { badRequest, HttpError, type OutgoingResponse, wrongMethod } from '../common/index.ts';
import { type ApiExchange, bodyText, readBody, readFields } from '../exchange.ts';
import { jsonResponse } from '../responses.ts';
import type { ServedData } from '../served-machines.ts';
import { exportInTurn } from '../waiting-room.ts';
import { sendLines } from './json-lines.ts';
import { machineOf, requireExactNumbers, requireJson } from './machines.ts';
import { present, QueryParameters } from './request-parts.ts';

const LIMITS = { usual: 100, most: 1000 };
const PAGING = ['cursor', 'limit'];
const BOUNDS = ['equals', 'gte', 'lte'] as const;
const PARTS: readonly string[] = ['state', 'export', 'timers', 'messages', 'patches', 'violations'];
const STATES = ['pending', 'running', 'dead'] as const;
/** Two values, each of whose characters may take three bytes. */
const MAX_PATCH_BYTES = 1024 * 1024;
const CHANGE = ['path', 'old', 'value', 'new', 'delete', 'changeType', 'guard'];
const COMMON = ['reason', 'version', 'after', 'unshare'];

export async function getData(exchange: ApiExchange): Promise<OutgoingResponse | undefined> {
  const [data, part] = dataOf(exchange);
  if (part === 'export') {
    new QueryParameters(exchange, []);
    return exportInTurn(exchange, () => sendLines(exchange, data.export()));
  }
  if (part === 'state') return answer(data.read(pageRequestOf(exchange)));
  const query = new QueryParameters(exchange, part === 'messages' ? [...PAGING, 'state'] : PAGING);
  if (part === 'timers') return answer(data.timers(pagingOf(query)));
  if (part === 'patches') return answer(data.patches(pagingOf(query)));
  if (part === 'violations') return answer(data.violations(pagingOf(query)));
  const state = STATES.find((each) => each === query.text('state'));
  if (state !== query.text('state')) throw badRequest(`state must be one of ${STATES.join(', ')}`);
  return answer(data.messages(pagingOf(query), state));
}

export async function changeData(exchange: ApiExchange): Promise<OutgoingResponse> {
  const [data, part] = dataOf(exchange);
  if (part !== 'patches' && part !== 'messages') throw wrongMethod('GET, HEAD');
  new QueryParameters(exchange, []);
  if (part === 'patches') return answer(data.patch(await readOrder(exchange)));
  const { cancel, retry } = await readFields(exchange, ['retry', 'cancel']);
  const id = retry ?? cancel;
  if (typeof id !== 'string' || (retry !== undefined && cancel !== undefined)) {
    throw badRequest('the body must name a message: {"retry":"ID"} or {"cancel":"ID"}');
  }
  await (id === retry ? data.retry(id) : data.cancel(id));
  return jsonResponse(id === retry ? '{"retried":1}' : '{"cancelled":1}');
}

function dataOf(exchange: ApiExchange): readonly [data: ServedData, part: string] {
  requireRight(exchange.principal, 'admin');
  const [name, { data }] = machineOf(exchange);
  if (data === undefined) throw badRequest(`the machine '${name}' is not from defineMachine`);
  const [, part = '', ...rest] = exchange.segments;
  if (PARTS.includes(part) && rest.join('') === '') return [data, part];
  const accepted = `${PARTS.join(', ')}; the path of a value goes in the parameter path`;
  throw new HttpError(404, 'ERR_INVALID_OPTION', `the name is followed by one of ${accepted}`);
}

function pageRequestOf(exchange: ApiExchange): PageRequest {
  const known = ['path', 'prefix', 'index', ...BOUNDS, 'reverse', ...PAGING];
  const query = new QueryParameters(exchange, known);
  const bounds = BOUNDS.flatMap((name) => {
    const text = query.text(name);
    if (text === undefined) return [];
    requireExactNumbers(text);
    return [[name, readTypedInput(text, `the parameter ${name}`)]];
  });
  const order = present({
    index: query.text('index'),
    reverse: query.isOn('reverse') || undefined,
  });
  const range: RangeOptions = { ...order, ...Object.fromEntries(bounds) };
  return {
    ...pagingOf(query),
    path: query.text('path') ?? '',
    prefix: query.text('prefix'),
    range: Object.keys(range).length === 0 ? undefined : range,
  };
}

function pagingOf(query: QueryParameters): ListRequest {
  const limit = query.number('limit') ?? LIMITS.usual;
  if (limit < 1 || limit > LIMITS.most) throw badRequest(`limit must be from 1 to ${LIMITS.most}`);
  return { limit, cursor: query.text('cursor') };
}

async function readOrder(exchange: ApiExchange): Promise<PatchOrder> {
  const by = exchange.principal.name ?? 'admin';
  const text = bodyText(await readBody(exchange, MAX_PATCH_BYTES));
  const body = requireJson(text);
  const known = [...(isPlainObject(body) && 'undo' in body ? ['undo'] : CHANGE), ...COMMON];
  if (!isPlainObject(body) || Object.keys(body).some((name) => !known.includes(name))) {
    throw badRequest(`the body must be a JSON object; its fields: ${known.join(', ')}`);
  }
  const { duplicate } = checkJson(text);
  if (duplicate !== undefined) throw badRequest(`the field ${duplicate} occurs twice; remove one`);
  const { changeType = false, delete: deletes = false, new: isNew = false } = body;
  const { after, guard, path, reason, undo, unshare = false, version } = body;
  if (![undo, version, after].every((each) => each === undefined || Number.isSafeInteger(each))) {
    throw badRequest('undo, version and after are whole numbers');
  }
  if (typeof unshare !== 'boolean') throw badRequest('unshare is true or false');
  const common = {
    by,
    unshares: unshare,
    reason: reason as string,
    version: version as number | undefined,
    after: after as number | undefined,
  };
  if (undo !== undefined) return { ...common, undo: undo as number };
  if (isNew !== !('old' in body) || deletes !== !('value' in body)) {
    throw badRequest('a patch has either old or "new":true, and either value or "delete":true');
  }
  if (typeof changeType !== 'boolean') throw badRequest('changeType is true or false');
  const [old, value] = ['old', 'value'].map((name) => sourceOf(body, name));
  if (typeof path !== 'string') throw badRequest('a patch needs the path of a value, as text');
  return { ...common, path, old, value, guard: guard as string, changesType: changeType };
}

function sourceOf(body: Readonly<Record<string, unknown>>, name: string): string | undefined {
  const keepSign = (_: string, value: unknown) =>
    Object.is(value, -0) ? { $number: '-0' } : value;
  try {
    return JSON.stringify(body[name], keepSign);
  } catch {
    throw badRequest(`${name} is nested too deeply`);
  }
}

async function answer(work: Promise<object>): Promise<OutgoingResponse> {
  return jsonResponse(withSources(await work), 200, { 'cache-control': 'no-store' });
}

/** The fields `value` and `old` hold typed JSON as text, which goes into the response as it is. */
function withSources(fields: object): string {
  const jsonOf = (name: string, value: unknown) => {
    if (name === 'value' || name === 'old') return value;
    if (name === 'entries') return `[${(value as object[]).map(withSources).join(',')}]`;
    return JSON.stringify(value);
  };
  const pairs = Object.entries(present(fields));
  return `{${pairs.map(([name, value]) => `"${name}":${jsonOf(name, value)}`).join(',')}}`;
}
