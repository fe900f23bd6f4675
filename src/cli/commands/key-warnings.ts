// Warnings about likely mistakes in the commands for keys. They go to stderr, and change neither
// the output nor the exit code. So a read that fails here only leaves its warning out.

import { CoxswainError, printable } from '../../errors.ts';
import type { KvProposer } from '../../kv/index.ts';
import { listNamespaces } from '../../kv/index.ts';
import { visibleName } from '../../lib/visible.ts';
import type { Invocation } from '../argument-parser/index.ts';
import { requestJson } from '../request.ts';

const MAX_NAMED = 10;

export function warn({ terminal }: Invocation, message: string): Promise<void> {
  return terminal.complain(`warning: ${printable(message)}\n`);
}

/** Says that the command's `NAMESPACE[/PREFIX]` has no keys, and which namespaces exist instead. */
export async function whyEmpty(proposer: KvProposer, call: Invocation): Promise<string> {
  const then = call.has('revision') ? ` at revision ${call.text('revision')}` : '';
  const message = `${visibleName(call.args[0] ?? '')} has no keys${then}`;
  const others = await otherNamespaces(proposer, call.prefix().namespace);
  return others === undefined ? message : `${message}; ${others}`;
}

/** Warns if the command's namespace has no keys, although others have. */
export async function warnOfUnknownNamespace(
  proposer: KvProposer,
  call: Invocation,
): Promise<void> {
  const { namespace } = call.prefix();
  const others = await otherNamespaces(proposer, namespace);
  if (others !== undefined) await warn(call, `${visibleName(namespace)} has no keys; ${others}`);
}

/** If the work finds no key, a warning names the namespaces that exist. */
export async function namingOthers<T>(
  proposer: KvProposer,
  call: Invocation,
  work: Promise<T>,
): Promise<T> {
  try {
    return await work;
  } catch (error) {
    const isRefused = error instanceof CoxswainError && error.code === 'ERR_CONDITION';
    if (isRefused) await warnOfUnknownNamespace(proposer, call);
    throw error;
  }
}

/** Warns if the `added` keys are all that the namespace has, and another has nearly its name. */
export async function warnOfSimilarNamespace(
  proposer: KvProposer,
  call: Invocation,
  namespace: string,
  added: number,
): Promise<void> {
  const all = await listNamespaces(proposer).catch(() => []);
  if (all.some(({ keys, name }) => name === namespace && keys > added)) return;
  const similar = all.find(({ name }) => name !== namespace && isMisspelling(namespace, name));
  if (similar === undefined) return;
  const [own, other] = [namespace, similar.name].map(visibleName);
  await warn(call, `the namespace ${own} is new, and its name is close to ${other}, which exists`);
}

/** The version of the command's key, if that key exists and has neither a TTL nor a lease. */
export async function permanentVersion(call: Invocation): Promise<number | undefined> {
  const { key, namespace } = call.key();
  const path = `keys/${encodeURIComponent(namespace)}/${encodeURIComponent(key)}?meta`;
  type Meta = { key: string; version: number; expires?: boolean };
  const meta = await requestJson<Meta>(call, path).catch(() => undefined);
  return meta?.key === key && meta.expires !== true ? meta.version : undefined;
}

async function otherNamespaces(
  proposer: KvProposer,
  namespace: string,
): Promise<string | undefined> {
  const names = (await listNamespaces(proposer).catch(() => [])).map(({ name }) => name);
  if (names.length === 0 || names.includes(namespace)) return undefined;
  const named = names.slice(0, MAX_NAMED).map(visibleName).join(', ');
  return `these namespaces exist: ${named}${names.length > MAX_NAMED ? ', …' : ''}`;
}

/**
 * True if the names differ only in case and punctuation, or by one typing error. Short names and
 * numbered names are close on purpose.
 */
function isMisspelling(one: string, other: string): boolean {
  const [a = '', b = ''] = [one, other].map((name) =>
    name.toLowerCase().replace(/[^\p{L}\p{N}]/gu, ''),
  );
  if (a === b) return a !== '';
  if (Math.min(a.length, b.length) < 4 || a.replace(/\d/g, '') === b.replace(/\d/g, ''))
    return false;
  let at = 0;
  while (a[at] === b[at]) at++;
  const isSameAfter = (inA: number, inB: number) => a.slice(at + inA) === b.slice(at + inB);
  const isSwap = a[at] === b[at + 1] && a[at + 1] === b[at] && isSameAfter(2, 2);
  return isSwap || isSameAfter(1, 1) || isSameAfter(1, 0) || isSameAfter(0, 1);
}
