// The commands for whole namespaces, and for the cluster's settings and history.
import {
  type CliCommand,
  CommandUsageError,
  type Flags,
  type Invocation,
  printTable,
  table,
} from '../../argument-parser/index.ts';
import { CoxswainError, printable } from '../../errors.ts';
import { changeSettings, KvClient, type KvSettings, type PrefixResult } from '../../kv/index.ts';
import { compactHistory, listNamespaces, readSettings } from '../../kv/internal.ts';
import { lacksSeparator } from '../../lib/lacks-separator.ts';
import { CONNECTION_FLAGS, connectionFlags, withClient } from '../connection.ts';
import { hooksOf, reportBulk } from './bulk-output.ts';

export const PREFIX_FLAGS: Flags = {
  'dry-run': { help: 'for many keys: shows what would change, and writes nothing' },
  atomic: { help: 'for many keys: writes nothing unless one transaction is enough' },
};

const SETTING_FLAGS: Flags = {
  'keep-revisions': {
    value: 'N',
    help: 'how many writes back all keys can be read and rolled back',
  },
  'keep-versions': { value: 'N', help: 'the versions that each key keeps beyond that' },
  'keep-bytes': { value: 'SIZE', help: 'the limit for all superseded versions' },
  'max-bytes': { value: 'SIZE', help: 'the limit for all current keys; 0 for none' },
  'max-leases': { value: 'N', help: 'the limit for leases, locks and registrations' },
  'max-pins': { value: 'N', help: 'the limit for pinned versions' },
  'max-clock-ahead-ms': { value: 'N', help: "how far another site's clock may be ahead" },
  'checksum-algorithm': { value: 'NAME', help: 'xxh64 or sha256' },
};

/** The library's advice on retention, which does not know the cluster's URL. */
const ENDS_WITH_COMMAND = /coxswain settings( --[a-z-]+ \d+)+$/;

const SIZE_UNITS: Readonly<Record<string, number>> = {
  '': 1,
  kb: 1e3,
  mb: 1e6,
  gb: 1e9,
  kib: 2 ** 10,
  mib: 2 ** 20,
  gib: 2 ** 30,
};

export const namespaces: CliCommand = {
  takes: '',
  summary: 'lists the namespaces that have keys',
  flags: CONNECTION_FLAGS,
  async run(call) {
    const all = await withClient(call, (proposer) => listNamespaces(proposer));
    if (call.has('json')) return call.report(all, '');
    const rows = all.map(({ keys, name }) => [name, keys]);
    await printTable(call.terminal.print, [['NAMESPACE', 'KEYS'], ...rows]);
  },
};

export const settings: CliCommand = {
  takes: '',
  summary: 'shows the settings of the keys, or changes them; needs an admin',
  flags: { ...SETTING_FLAGS, ...CONNECTION_FLAGS },
  notes: `SIZE is a number of bytes, or has a unit: 500MB, 2GiB. A lower limit removes history at
once. The setting site is an option of the members, and cannot be changed here.`,
  async run(call) {
    const changes = changesIn(call);
    const info = await withClient(call, async (proposer) => {
      if (Object.keys(changes).length > 0) await changeSettings(proposer, changes);
      return readSettings(proposer);
    });
    const { historyBytes, oldestRevision, revision } = info;
    const rows = Object.entries({ ...info.settings, maxBytes: info.settings.maxBytes || '(none)' });
    const history = `Revisions ${oldestRevision} to ${revision} are stored.`;
    return call.report(
      info,
      `${table(rows)}\n${history} Superseded versions count ${historyBytes} bytes.`,
    );
  },
};

function changesIn(call: Invocation): Partial<KvSettings> {
  const given = Object.entries(SETTING_FLAGS).filter(([flag]) => call.has(flag));
  return Object.fromEntries(
    given.map(([flag, { value: kind }]) => {
      const name = flag.replace(/-(.)/g, (_, letter: string) => letter.toUpperCase());
      if (kind === 'SIZE') return [name, bytesIn(flag, call.required(flag))];
      return [name, kind === 'N' ? call.number(flag) : call.text(flag)];
    }),
  );
}

function bytesIn(flag: string, text: string): number {
  const [, count, unit = ''] = /^(\d{1,15}(?:\.\d+)?) ?([kmg]i?b)?$/i.exec(text) ?? [];
  const bytes = Number(count) * (SIZE_UNITS[unit.toLowerCase()] ?? 1);
  if (unit === '' ? Number.isInteger(bytes) : bytes >= 0) return Math.round(bytes);
  throw new CommandUsageError(`--${flag} takes a size such as 1000, 500MB or 2GiB, not '${text}'`);
}

export const compact: CliCommand = {
  takes: '',
  summary: 'makes room by removing history and deleted keys; needs an admin',
  flags: {
    revision: { value: 'N', help: 'keeps the history from this revision on; default: the latest' },
    ...CONNECTION_FLAGS,
  },
  notes: `Earlier revisions can then no longer be read or rolled back to. Each key that exists keeps
its last versions: see settings --keep-versions.`,
  async run(call) {
    const revision = call.number('revision');
    const onProgress = (done: number, total: number) =>
      call.terminal.progress(`${done} of ${total} revisions compacted`);
    const result = await withClient(call, (proposer) =>
      compactHistory(proposer, { revision, onProgress }),
    );
    const { freedBytes, historyBytes, oldestRevision } = result;
    const sizes = `${freedBytes} bytes of history were freed, and ${historyBytes} are left`;
    return call.report(result, `The oldest revision is now ${oldestRevision}. ${sizes}.`);
  },
};

/** Deletes the keys with the prefix, or rolls them back to `revision`. */
export async function rewritePrefix(
  call: Invocation,
  revision: number | undefined,
): Promise<undefined> {
  const { key: prefix, namespace } = call.prefix();
  const countOf = ({ changed, created, deleted }: PrefixResult) => created + changed + deleted;
  const options = {
    dryRun: call.has('dry-run'),
    atomic: call.has('atomic'),
    ifRevision: call.number('if-revision'),
    reason: call.text('reason'),
    ...hooksOf(call, countOf),
  };
  const result = await withClient(call, (proposer) => {
    const keys = new KvClient({ proposer, namespace });
    if (revision === undefined) return keys.deletePrefix(prefix, options);
    return keys.rollbackPrefix(prefix, revision, options);
  }).catch((error: unknown) => {
    if (error instanceof CoxswainError && ENDS_WITH_COMMAND.test(error.message)) {
      error.message += ` ${connectionFlags(call)}`;
    }
    throw error;
  });
  const { changed, changes, created, deleted, expired, unchanged } = result;
  const count = countOf(result);
  return reportBulk(call, result, {
    target: call.args[0] ?? '',
    rows: changes.map(({ action, key }) => [action, key] as const),
    rowCount: count,
    writeCount: count,
    counts: revision === undefined ? { deleted } : { created, changed, deleted, unchanged },
    notes: [
      siblingNote(prefix, result),
      expired > 0 && `${expired} stay deleted, because their lease or their time has ended`,
    ],
  });
}

/** People who type the prefix `db` often mean `db/` or `db.`, and not `db2`. */
function siblingNote(prefix: string, { changes }: PrefixResult): string | false {
  if (!lacksSeparator(prefix)) return false;
  const sibling = changes.find(({ key }) => /^[^/.:]/.test(key.slice(prefix.length)));
  return (
    sibling !== undefined && printable(`The prefix '${prefix}' also matches '${sibling.key}'.`)
  );
}
