// The command that removes what the members still have of deleted data.

import { printable } from '../../errors.ts';
import { systemClock } from '../../host/index.ts';
import { PURGE_TIMEOUT_MS, type PurgeResult, runPurge } from '../../kv/purge/index.ts';
import { type CliCommand, CommandUsageError } from '../argument-parser/index.ts';
import { CONNECTION_FLAGS, withClient } from '../connection.ts';

const MAX_WAIT_SECONDS = 86_400;

export const purge: CliCommand = {
  takes: '',
  summary: 'erases deleted data from the files of all members; needs an admin',
  flags: {
    keys: {
      value: 'NAMESPACES',
      help: 'also the earlier versions of existing keys in these, separated by commas',
    },
    'dry-run': { help: 'shows what would be removed, and removes nothing' },
    wait: { value: 'SECONDS', help: 'how long to wait for all members; default 600' },
    ...CONNECTION_FLAGS,
  },
  notes: `Delete the data first. Afterwards no earlier patch can be undone, and a namespace that
loses a version cannot be rolled back to before that version's end. Backups are not changed.`,
  async run(call) {
    const keys = call
      .text('keys')
      ?.split(',')
      .map((name) => name.trim());
    const dryRun = call.has('dry-run');
    const seconds = call.number('wait') ?? PURGE_TIMEOUT_MS / 1000;
    if (seconds < 1 || seconds > MAX_WAIT_SECONDS) {
      throw new CommandUsageError(`--wait takes 1 to ${MAX_WAIT_SECONDS} seconds`);
    }
    const options = { keys, dryRun, timeoutMs: seconds * 1000 };
    const onDelay = (waitsFor: string) =>
      void call.terminal.complain(`note: waiting for ${waitsFor}\n`);
    const result = await withClient(call, (it) => runPurge(it, options, systemClock, onDelay));
    return call.report(result, linesOf(result, keys).map(printable).join('\n'));
  },
};

function dateOf(ms: number): string {
  return new Date(ms).toISOString();
}

function linesOf(result: PurgeResult, keys: readonly string[] | undefined): readonly string[] {
  const { backupsUntilMs, directories, index, members, pinnedVersions, tombstones, waitsFor } =
    result;
  const who = members.join(', ');
  return [
    index === 0
      ? `A purge would remove from ${who}:`
      : `The purge at entry ${index} has removed from ${who}:`,
    '  the log, earlier snapshots, the results that sessions keep, and the values in patches',
    '  the data in the results of idempotency keys, whose repeats then fail with ERR_RESULT_LOST',
    '  the errors of the runs of jobs',
    `  deleted keys${keys ? `, and the earlier versions of the keys in ${keys.join(', ')}` : ''}`,
    ...directories.map(({ member, path }) => `  ${path} on ${member}`),
    ...(index === 0 && members.length > 1
      ? ['Other members also remove any data directories that they have set aside.']
      : []),
    'A namespace that loses a version also loses the rollbacks that need it.',
    ...(tombstones > 0 ? [`Names of deleted keys stay for other sites: ${tombstones}.`] : []),
    ...(waitsFor.length > 0 ? [`Purge again when these have synced: ${waitsFor.join(', ')}.`] : []),
    ...(pinnedVersions > 0 ? [`Pinned versions stay: ${pinnedVersions}.`] : []),
    ...(backupsUntilMs === undefined
      ? []
      : ['Remove the backups of an earlier cluster, and old versions in a bucket, yourself.']),
    backupsUntilMs === undefined
      ? 'No member makes scheduled backups. Your own backups still have the data.'
      : `If later backups succeed, no backup has the data after ${dateOf(backupsUntilMs)}.`,
  ];
}
