// The commands for the list of namespaces, and for the cluster's settings and history.

import {
  changeSettings,
  compactHistory,
  type KvSettings,
  listNamespaces,
  readSettings,
} from '../../kv/index.ts';
import { visibleName } from '../../lib/visible.ts';
import { withoutUndefined } from '../../lib/without-undefined.ts';
import {
  type CliCommand,
  CommandUsageError,
  type Flags,
  type Invocation,
  printTable,
  table,
} from '../argument-parser/index.ts';
import { CONNECTION_FLAGS, withClient } from '../connection.ts';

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
    const rows = all.map(({ keys, name }) => [visibleName(name), keys]);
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
      compactHistory(proposer, withoutUndefined({ revision, onProgress })),
    );
    const { freedBytes, historyBytes, oldestRevision } = result;
    const sizes = `${freedBytes} bytes of history were freed, and ${historyBytes} are left`;
    return call.report(result, `The oldest revision is now ${oldestRevision}. ${sizes}.`);
  },
};
