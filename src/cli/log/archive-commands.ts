// The command `coxswain log history`, and the flags and the output of a restore to a point in time.

import { printable } from '../../errors.ts';
import { withoutUndefined } from '../../lib/without-undefined.ts';
import { type HistoryRecord, TypedJsonWriter } from '../../machines/index.ts';
import {
  type HistorySummary,
  machineHistory,
  type RestorePreview,
} from '../../maintenance/index.ts';
import {
  type CliCommand,
  type Flags,
  type Invocation,
  type Output,
  parseTime,
} from '../argument-parser/index.ts';
import { entryLines } from './wording.ts';

export const SOURCE_FLAG: Flags = {
  source: { value: 'ID', help: 'chooses a cluster if the directory has files of several' },
};

const SHOWN_PROBLEMS = 10;

const HISTORY_FLAGS: Flags = {
  machine: { value: 'NAME', help: 'a machine from defineMachine', isRequired: true },
  path: { value: 'PATH', help: 'only changes at, below or above it, such as accounts/ann' },
  command: { value: 'NAME', help: 'only this command, timer or message' },
  by: { value: 'NAME', help: 'only calls with this token, or from this member' },
  from: { value: 'INDEX', help: 'the first entry' },
  until: { value: 'INDEX', help: 'stops before this entry' },
  'from-time': { value: 'TIME', help: "the first time, such as '2030-01-31 14:00 +01:00'" },
  'until-time': { value: 'TIME', help: 'the last time' },
  limit: { value: 'COUNT', help: 'the most records to print' },
  ...SOURCE_FLAG,
};

export const historyCommand: CliCommand<Output> = {
  takes: 'DIR',
  summary: 'lists who has changed the rows of a machine, with their old and new values',
  flags: HISTORY_FLAGS,
  notes:
    'DIR has the scheduled backups and their log archive (the option backups.logEveryMs). ' +
    'It may be s3://BUCKET/PREFIX.',
  async run(call) {
    const { complain, print } = call.terminal;
    const filter = withoutUndefined({
      path: call.text('path'),
      command: call.text('command'),
      by: call.text('by'),
      from: call.number('from'),
      until: call.number('until'),
      fromMs: timeOf(call, 'from-time'),
      untilMs: timeOf(call, 'until-time'),
      limit: call.number('limit'),
      source: call.text('source'),
    });
    const machine = call.required('machine');
    const records = machineHistory(call.args[0] ?? '', { machine, ...filter });
    for (let count = 0; ; count++) {
      const { done, value } = await records.next();
      if (done === true) return void (await complain(summaryText(value, count)));
      await print(linesOf(call.has('json') ? [recordJson(value)] : recordLines(value)));
    }
  },
};

function asFirstLeftOut(line: string, at: number): string {
  return `${at === 0 ? 'the first' : ''}`.padEnd(12) + line;
}

/** What a restore contains, and what its operator must expect. */
export function previewLines(preview: RestorePreview): readonly string[] {
  const { archivedUpTo, backup, last, logFiles, next, purgedAt } = preview;
  const { messagesHandedOut, passedOver = [] } = preview;
  return [
    `backup      ${printable(backup.path)}, up to entry ${backup.index}`,
    `log files   ${logFiles}`,
    `last entry  ${last.index}, written at ${timeText(last.atMs)}`,
    ...(last.index < archivedUpTo
      ? [`left out    entries ${last.index + 1} to ${archivedUpTo}`]
      : []),
    ...(next === undefined ? [] : entryLines(next).map(asFirstLeftOut)),
    ...(messagesHandedOut === undefined
      ? ['messages    not counted; --dry-run counts those handed out after the target']
      : []),
    ...(messagesHandedOut
      ? [`messages    ${messagesHandedOut} handed out after the target; their effects remain`]
      : []),
    ...passedOver.slice(0, SHOWN_PROBLEMS).map((problem) => `passed over ${printable(problem)}`),
    ...(passedOver.length > SHOWN_PROBLEMS
      ? [`passed over ${passedOver.length} files in all`]
      : []),
    'Timers that have become due since then fire at once, and pending messages are sent again.',
    'Your build must still define the version that each machine had at that time.',
    'A machine whose log holds commands needs the code that it had at that time.',
    ...(purgedAt === undefined
      ? []
      : [`Warning: entry ${purgedAt} is a purge. Erased data may come back, so erase it again.`]),
  ];
}

function timeOf(call: Invocation<Output>, flag: string): number | undefined {
  const text = call.text(flag);
  return text === undefined ? undefined : parseTime(`--${flag}`, text);
}

function recordJson({ changes, input, ...title }: HistoryRecord): string {
  const given = input === undefined ? '' : `,"input":${typed(input)}`;
  const rows = changes.map(({ path, ...values }) => {
    const fields = Object.entries(values).map(([name, value]) => `,"${name}":${typed(value)}`);
    return `{"path":${JSON.stringify(path)}${fields.join('')}}`;
  });
  return `${JSON.stringify(title).slice(0, -1)}${given},"changes":[${rows.join(',')}]}`;
}

function recordLines(record: HistoryRecord): readonly string[] {
  const { atMs, by, changes, index, input, inputBytes, kind, name } = record;
  const given = inputBytes === undefined ? typed(input) : `(an input of ${inputBytes} bytes)`;
  const words = [index, timeText(atMs), ...(by ? ['by', by] : []), ...new Set([kind, name])];
  const rows = changes.map((row) => {
    const before = 'old' in row ? typed(row.old) : '(absent)';
    return `  ${row.path}: ${before} -> ${'value' in row ? typed(row.value) : '(absent)'}`;
  });
  const hasInput = input !== undefined || inputBytes !== undefined;
  return [[...words, ...(hasInput ? [given] : [])].join(' '), ...rows];
}

function summaryText({ callers, first, last, names }: HistorySummary, count: number): string {
  const range = [first, last].map(({ atMs, index }) => `${index} (${timeText(atMs)})`).join(' to ');
  const found = `${count} ${count === 1 ? 'record' : 'records'} in the entries ${range}`;
  if (count > 0) return linesOf([found]);
  const listed = (all: readonly string[]) => all.toSorted().join(', ') || 'none';
  return linesOf([found, `names in the range: ${listed(names)}`, `callers: ${listed(callers)}`]);
}

function typed(value: unknown): string {
  const text = new TypedJsonWriter({ maxLength: Number.POSITIVE_INFINITY }).write(value, '');
  return typeof text === 'string' ? text : JSON.stringify({ $omitted: text.why });
}

function linesOf(lines: readonly string[]): string {
  return lines.map((line) => `${printable(line)}\n`).join('');
}

function timeText(ms: number): string {
  return new Date(ms).toISOString();
}
