// The command `conflicts`, which lists the conflict records of a site, and shows one of them.

import { CoxswainError, printable } from '../../errors.ts';
import { versionJson } from '../../http/internal.ts';
import { visibleName } from '../../lib/visible.ts';
import type { StoredConflict } from '../../sync/index.ts';
import { siteNameOf, type Version } from '../../versions/index.ts';
import {
  type CliCommand,
  CommandUsageError,
  type Invocation,
  jsonLine,
  printTable,
} from '../argument-parser/index.ts';
import { CONNECTION_FLAGS, withClient } from '../connection.ts';
import { jsonOf, preview, printableLines, textOf } from '../output.ts';
import { warnOfUnknownNamespace } from './key-warnings.ts';

type ShownConflict = StoredConflict<Uint8Array>;

export const conflicts: CliCommand = {
  takes: 'NAMESPACE[/PREFIX]',
  summary: 'lists the conflicts between sites, with the writes that have lost',
  flags: {
    open: { help: 'only the conflicts that wait for a decision' },
    id: { value: 'ID', help: 'shows the whole values of both sides of this conflict' },
    ...CONNECTION_FLAGS,
  },
  run(call) {
    const { key: prefix, namespace } = call.prefix();
    const id = call.text('id');
    if (id !== undefined && call.has('open'))
      throw new CommandUsageError('use either --id or --open, not both');
    return withClient(call, async (proposer): Promise<undefined> => {
      const { openConflicts } = await import('./open-conflicts.ts');
      const store = openConflicts(proposer, namespace);
      if (id !== undefined) return show(call, id, await store.get(id));
      let isEmpty = true;
      async function* listed(): AsyncGenerator<ShownConflict> {
        for await (const stored of store.list(call.has('open') ? { isOpen: true } : {})) {
          isEmpty = false;
          if (stored.conflict.key.startsWith(prefix)) yield stored;
        }
      }
      async function* rows(): AsyncGenerator<string[]> {
        yield ['ID', 'TIME', 'RESULT', 'LOST OR WAITING'];
        for await (const stored of listed()) yield rowOf(stored);
      }
      const { print } = call.terminal;
      if (call.has('json')) for await (const stored of listed()) await print(lineOf(stored));
      else await printTable(print, rows());
      if (isEmpty) await warnOfUnknownNamespace(proposer, call);
    });
  },
};

async function show(
  call: Invocation,
  id: string,
  stored: ShownConflict | undefined,
): Promise<undefined> {
  if (stored === undefined) {
    const message = `the conflict '${id}' does not exist at this site`;
    throw new CoxswainError('ERR_CONDITION', message, { outcome: 'not-applied' });
  }
  if (call.has('json')) return void (await call.terminal.print(lineOf(stored)));
  const { by, conflict, decidedIn = 'this site', guesses, reason } = stored;
  const losers = losersOf(stored);
  const lines = [
    `${visibleName(conflict.key)}: ${resultOf(stored)}, by ${by} at ${decidedIn}`,
    ...(reason ? [`reason: ${reason}`] : []),
    ...(guesses.length > 0 ? [`guessed fields: ${guesses.join(' ')}`] : []),
  ].map(printable);
  for (const side of [conflict.source, conflict.target]) {
    const role =
      losers.length === 1 && losers[0] === side ? (stored.isOpen ? ', waiting' : ', lost') : '';
    const title = `${writerOf(side)} at ${dateOf(side.createdAt)}${role}:`;
    lines.push('', printable(title), printableLines(jsonOf(side) ?? textOf(side) ?? preview(side)));
  }
  await call.terminal.print(`${lines.join('\n')}\n`);
}

/** A merge may lack a change of either side. */
function losersOf({ conflict, hasLoser, isOpen, outcome }: ShownConflict): readonly Version[] {
  const { source, target } = conflict;
  if (isOpen) return [source];
  if (!hasLoser || outcome === 'both') return [];
  return outcome === 'merged' ? [source, target] : [outcome === 'source' ? target : source];
}

function resultOf({ conflict, hasLoser, isOpen, outcome }: ShownConflict): string {
  if (isOpen) return 'open';
  if (outcome === 'source' || outcome === 'target') return `${writerOf(conflict[outcome])} won`;
  if (outcome === 'both') return 'both kept';
  return hasLoser ? 'merged with a loss' : 'merged';
}

function rowOf(stored: ShownConflict): string[] {
  const losers = losersOf(stored).map((side) => `${writerOf(side)}: ${preview(side)}`);
  return [
    visibleName(stored.id),
    dateOf(stored.decidedAt),
    resultOf(stored),
    losers.join(' | ') || '-',
  ];
}

function lineOf({ conflict, ...stored }: ShownConflict): string {
  const about = JSON.stringify({ ...stored, key: conflict.key }).slice(0, -1);
  const [source, target] = [conflict.source, conflict.target].map((side) => versionJson(side));
  return jsonLine(`${about},"source":${source},"target":${target}}`);
}

function writerOf({ stamp }: Version): string {
  return siteNameOf(stamp.dot.site);
}

/** Another site's clock may show any time. */
function dateOf(ms: number): string {
  return new Date(ms).toJSON() ?? String(ms);
}
