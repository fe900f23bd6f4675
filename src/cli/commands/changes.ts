// The command that lists who has changed which keys, when, and why.

import { printable } from '../../errors.ts';
import type { ChangeSummaries, ChangeSummary } from '../../kv/internal.ts';
import { parseDuration } from '../../lib/parse-duration.ts';
import { visibleName } from '../../lib/visible.ts';
import {
  type CliCommand,
  CommandUsageError,
  type Invocation,
  jsonLine,
  parseTime,
  printTable,
} from '../argument-parser/index.ts';
import { CONNECTION_FLAGS } from '../connection.ts';
import { requestJson } from '../request.ts';

const DEFAULT_LIMIT = 20;
const PAGE_CHANGES = 100;
const SHARED =
  'changes from another site can share a revision, because they arrive together. An undo takes ' +
  'back all changes with that revision in its namespace, also those that are not listed here';

export const changes: CliCommand = {
  takes: '[NAMESPACE[/PREFIX]]',
  summary: 'lists who has changed which keys, the latest first; by default in all namespaces',
  flags: {
    since: { value: 'TIME', help: "how far back: 30m, 12h, 7d, or '2030-01-31 15:05 +01:00'" },
    limit: {
      value: 'N',
      help: `the number of changes; default ${DEFAULT_LIMIT}, or all with --since`,
    },
    ...CONNECTION_FLAGS,
  },
  notes: `A change is what one author has written in one transaction. To undo that transaction and
all later ones in its namespace, pass the number in its column UNDO to:
rollback NAMESPACE --revision N`,
  async run(call): Promise<undefined> {
    const { complain, print } = call.terminal;
    const notes: string[] = [];
    const found = readChanges(call, (note) => notes.push(note));
    async function* rows(): AsyncGenerator<readonly (string | number)[]> {
      yield ['REVISION', 'UNDO', 'TIME', 'BY', 'NAMESPACE', 'KEYS', 'REASON'];
      for await (const change of found) {
        const { createdAt, createdBy, namespace, reason = '', revision, undoRevision } = change;
        const time = new Date(createdAt).toISOString();
        yield [
          revision,
          undoRevision,
          time,
          createdBy,
          visibleName(namespace),
          keysOf(change),
          reason,
        ];
      }
    }
    if (call.has('json')) for await (const one of found) await print(jsonLine(JSON.stringify(one)));
    else await printTable(print, rows());
    for (const note of notes) await complain(`note: ${note}\n`);
  },
};

async function* readChanges(
  call: Invocation,
  note: (text: string) => void,
): AsyncGenerator<ChangeSummary> {
  const { key: prefix, namespace } =
    call.args.length > 0 ? call.prefix() : { key: '', namespace: '' };
  const since = call.text('since');
  let left =
    call.number('limit') ?? (since === undefined ? DEFAULT_LIMIT : Number.POSITIVE_INFINITY);
  if (left === 0) throw new CommandUsageError('--limit takes a number from 1');
  const query = new URLSearchParams({ limit: `${PAGE_CHANGES}`, ...(prefix && { prefix }) });
  if (since !== undefined) query.set('since', `${Math.max(0, timeIn(since))}`);
  let isShared = false;
  for (let isEmpty = true; ;) {
    const path = `changes/${encodeURIComponent(namespace)}?${query}`;
    const page = await requestJson<ChangeSummaries>(call, path);
    isEmpty &&= page.changes.length === 0;
    for (const change of page.changes) {
      if (left-- === 0) return note('there are earlier changes; raise --limit to see them');
      if (change.sharesRevision && !isShared) note(SHARED);
      isShared ||= change.sharesRevision === true;
      yield change;
    }
    if (page.compactedRevision !== undefined) {
      const gap = `the changes up to revision ${page.compactedRevision} are no longer stored`;
      const hint = ' for all namespaces together. Name a namespace to see its earlier changes';
      note(namespace === '' ? gap + hint : gap);
    }
    if (page.next === undefined) {
      if (isEmpty && namespace !== '') note(await whyNoChange(call, namespace, prefix));
      return;
    }
    query.set('revision', `${page.next}`);
  }
}

/** Blames the name only if the namespace has no keys. */
async function whyNoChange(call: Invocation, namespace: string, prefix: string): Promise<string> {
  const since = call.text('since');
  const time = since === undefined ? '' : ` with --since ${printable(since)}`;
  const name = JSON.stringify(namespace);
  const path = `keys/${encodeURIComponent(namespace)}/?limit=1`;
  const listed = await requestJson<{ keys: unknown[] }>(call, path).catch(() => undefined);
  if (!listed?.keys.length)
    return `no change was found${time} in a namespace with the exact name ${name}`;
  const keys = prefix === '' ? '' : ` to keys with the prefix ${JSON.stringify(prefix)}`;
  return `the namespace ${name} exists, but no change${keys} was found${time}`;
}

function timeIn(text: string): number {
  const isDate = /^\s*(\d{4}-|\d{8}T)/i.test(text);
  return isDate ? parseTime('--since', text) : Date.now() - parseDuration('--since', text);
}

function keysOf({ deleted, keys, written }: ChangeSummary): string {
  const others = written + deleted - keys.length;
  const names = `${keys.map(visibleName).join(', ')}${others > 0 ? ` and ${others} more` : ''}`;
  return deleted === 0 ? names : `${names} (${deleted} deleted)`;
}
