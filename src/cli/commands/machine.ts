// The commands `machine …`, which read and correct the data of a defined machine.

import { CoxswainError, printable } from '../../errors.ts';
import { clip } from '../../lib/clip.ts';
import { checkJson, explainJson } from '../../lib/json-syntax.ts';
import { shellWord } from '../../lib/shell-word.ts';
import type { DataListPage, PatchRecord, StatePage, ViolatingRow } from '../../machines/index.ts';
import {
  type CliCommand,
  CommandUsageError,
  type Invocation,
  table,
} from '../argument-parser/index.ts';
import { CONNECTION_FLAGS, connectionFlags } from '../connection.ts';
import { intact } from '../intact.ts';
import { printableLines } from '../output.ts';
import { requestCall, requestDownload, requestJson } from '../request.ts';

/** In a response, `value` and `old` are JSON themselves. */
type Parsed<T> = Omit<T, 'old' | 'value'> & { readonly old?: unknown; readonly value?: unknown };
type ShownEntry = Parsed<NonNullable<StatePage['entries']>[number]>;

interface ListedEffect extends ShownEntry {
  readonly id: number | string;
  readonly name: string;
  readonly dueMs: number;
  readonly state?: string;
}

const MAX_CELL = 100;
const DEFAULT_LIMIT = 100;
const PAGING = {
  limit: { value: 'N', help: 'at most this many; default 100' },
  cursor: { value: 'CURSOR', help: 'continues after an earlier page' },
} as const;
const SEARCH = {
  prefix: { value: 'TEXT', help: 'keys that begin with this; with --index, values' },
  index: { value: 'NAME', help: 'in the order of this index of a LargeMap' },
  equals: { value: 'JSON', help: 'entries with this value in the index; a word needs no quotes' },
  gte: { value: 'JSON', help: 'from this value on' },
  lte: { value: 'JSON', help: 'up to this value' },
  reverse: { help: 'from the last entry of an index, or of a sorted map' },
  ...PAGING,
} as const;
const BOUNDS: readonly string[] = ['equals', 'gte', 'lte'];
const REASON = {
  value: 'TEXT',
  help: 'why; it is listed with the patch',
  isRequired: true,
} as const;
const UNSHARE = { help: 'allows removing an object that another path also leads to' } as const;
const TYPED = `Values are typed JSON, which also has {"$bigint":"12"}, {"$Buffer":"BASE64"},
{"$date":"2030-01-31T00:00:00Z"}, {"$map":[[KEY,VALUE]]} and {"$set":[VALUE]}.`;

export const machineGet: CliCommand = {
  takes: 'MACHINE [PATH]',
  summary: "shows a part of a machine's state, such as bookings/4711; needs an admin",
  flags: { ...SEARCH, ...CONNECTION_FLAGS },
  notes: `In a PATH, ~1 stands for a slash in a key, and ~0 for a tilde.\n${TYPED}`,
  async run(call) {
    const [, path] = call.args;
    const flags = Object.keys(SEARCH);
    const page = await readPage<Parsed<StatePage>>(call, 'state', flags, path);
    const isListed = flags.some((flag) => call.has(flag)) && page.entries !== undefined;
    if ('value' in page && !isListed) {
      await call.report(page, printableLines(JSON.stringify(page.value, undefined, 2)));
      // Scripts pass the output to --old, so it has only the value.
      const isGuarded = page.guard !== undefined && !call.has('json');
      if (isGuarded) await call.terminal.complain(`to patch it, add --guard ${page.guard}\n`);
      return undefined;
    }
    const rest = page.entries ? entryTable(page.entries) : (page.piece ?? page.partial);
    return call.report(page, printableLines(rest ?? '') + moreAfter(page));
  },
};

export const machineExport: CliCommand = {
  takes: 'MACHINE',
  summary: "prints a machine's state at one moment, as JSON lines; needs an admin",
  flags: { to: { value: 'FILE', help: 'writes a new file instead' }, ...CONNECTION_FLAGS },
  async run(call) {
    const { catchSignals, complain, print } = call.terminal;
    const to = call.text('to') ?? '-';
    const signal = catchSignals();
    let omitted = 0;
    const save = async (write: (text: string) => Promise<unknown>) => {
      omitted = await download(call, signal, (text) => write(printableLines(text)));
    };
    const { writeNewFile } = await import('../write-new-file.ts');
    if (to === '-') await save(print);
    else await writeNewFile(to, signal, (handle) => save((text) => handle.writeFile(text)));
    if (omitted > 0) {
      await complain(`the export lacks ${omitted} values; search it for "omitted"\n`);
      return 2;
    }
    return to === '-' ? undefined : call.report({ to }, printable(`${to} was written`));
  },
};

export const machineCall: CliCommand = {
  takes: 'MACHINE CALL [INPUT]',
  summary: 'calls a command or a query of a machine, and prints its result',
  flags: CONNECTION_FLAGS,
  notes: TYPED,
  async run(call) {
    const [machine = '', name = '', input] = call.args;
    const body = input === undefined ? '' : jsonIn('INPUT', intact('INPUT', input));
    const reply = await requestCall(call, machine, name, body);
    const text = 'result' in reply ? JSON.stringify(reply.result, undefined, 2) : 'done';
    return call.report(reply, printableLines(text));
  },
};

export const machinePatch: CliCommand = {
  takes: 'MACHINE PATH [VALUE]',
  summary: "sets or deletes one value in a machine's state; needs an admin's token",
  flags: {
    old: { value: 'JSON', help: 'the value that the path must have now' },
    new: { help: 'in place of --old: the path must not exist yet' },
    delete: { help: 'in place of VALUE: deletes the path' },
    reason: REASON,
    guard: { value: 'GUARD', help: 'from machine get; needed within an item of an array' },
    'change-type': { help: 'allows another type than before, or the deletion of a field' },
    unshare: UNSHARE,
    ...CONNECTION_FLAGS,
  },
  notes: TYPED,
  async run(call) {
    const [, path = '', value] = call.args;
    const old = call.text('old');
    if (call.has('new') === (old !== undefined)) {
      throw new CommandUsageError('give either --old with the present value, or --new');
    }
    if (call.has('delete') === (value !== undefined)) {
      throw new CommandUsageError('give either VALUE or --delete');
    }
    if (old === undefined) intact('PATH', path);
    const fields = [
      JSON.stringify({ path, guard: call.text('guard'), ...commonFields(call) }).slice(1, -1),
      `"changeType":${call.has('change-type')}`,
      old === undefined ? '"new":true' : `"old":${jsonIn('--old', old)}`,
      value === undefined ? '"delete":true' : `"value":${jsonIn('VALUE', intact('VALUE', value))}`,
    ];
    return sendPatch(call, `{${fields.join(',')}}`);
  },
};

export const machineUndo: CliCommand = {
  takes: 'MACHINE PATCH',
  summary: "undoes a patch whose value is unchanged; needs an admin's token",
  flags: { reason: REASON, unshare: UNSHARE, ...CONNECTION_FLAGS },
  async run(call) {
    const [, id = ''] = call.args;
    if (!/^\d{1,15}$/.test(id)) throw new CommandUsageError('PATCH is the number of a patch');
    return sendPatch(call, JSON.stringify({ undo: Number(id), ...commonFields(call) }));
  },
};

export const machinePatches: CliCommand = {
  takes: 'MACHINE',
  summary: 'lists the latest patches of a machine; needs an admin',
  flags: { ...PAGING, ...CONNECTION_FLAGS },
  async run(call) {
    const page = await readPage<DataListPage<Parsed<PatchRecord>>>(
      call,
      'patches',
      Object.keys(PAGING),
    );
    const rows = page.entries.map(({ atMs, by, id, isPurged, old, path, reason, value }) => {
      if (isPurged) return [String(id), dateOf(atMs), by, '(purged)'];
      const values = [old, value].map((each) => clip(JSON.stringify(each) ?? '(none)', MAX_CELL));
      return [String(id), dateOf(atMs), by, shownPath(path), ...values, reason];
    });
    const head = ['PATCH', 'TIME', 'BY', 'PATH', 'OLD', 'NEW', 'REASON'];
    return call.report(page, table([head, ...rows]) + moreAfter(page));
  },
};

export const machineViolations: CliCommand = {
  takes: 'MACHINE',
  summary: 'lists the stored rows that break a constraint; needs an admin',
  flags: { ...PAGING, ...CONNECTION_FLAGS },
  async run(call) {
    let page = await readPage<DataListPage<ViolatingRow>>(call, 'violations', Object.keys(PAGING));
    const limit = Number(call.text('limit') ?? DEFAULT_LIMIT);
    const entries = [...page.entries];
    // A member checks only some rows for each request, so most pages are empty.
    while (page.next !== undefined && entries.length < limit) {
      const query = new URLSearchParams({ cursor: page.next, limit: `${limit - entries.length}` });
      page = await requestJson(call, `${pathOf(call, 'violations')}?${query}`);
      entries.push(...page.entries);
    }
    const rows = entries.map(({ path, reason }) => [shownPath(path), reason]);
    const text = rows.length > 0 ? table([['PATH', 'REASON'], ...rows]) : 'no violation was found';
    return call.report({ ...page, entries }, text + moreAfter(page));
  },
};

export const machineTimers: CliCommand = effects('timers', 'lists the pending timers of a machine');
export const machineMessages: CliCommand = effects('messages', "lists a machine's outbox");

function effects(part: string, summary: string): CliCommand {
  return {
    takes: 'MACHINE',
    summary: `${summary}; needs an admin`,
    flags: { ...PAGING, ...CONNECTION_FLAGS },
    async run(call) {
      const page = await readPage<DataListPage<ListedEffect>>(call, part, Object.keys(PAGING));
      const rows = page.entries.map((entry) => {
        const { dueMs, id, name, state = 'pending' } = entry;
        return [String(id), name, state, dateOf(dueMs), cellOf(entry)];
      });
      const head = ['ID', 'NAME', 'STATE', 'DUE', 'INPUT'];
      return call.report(page, table([head, ...rows]) + moreAfter(page));
    },
  };
}

function pathOf({ args: [machine = ''] }: Invocation, part: string): string {
  return `machine-data/${encodeURIComponent(machine)}/${part}`;
}

function readPage<T>(call: Invocation, part: string, flags: readonly string[], path?: string) {
  const query = new URLSearchParams(path === undefined ? {} : { path });
  for (const flag of flags.filter((each) => call.has(each))) {
    const text = `${call.text(flag)}`;
    query.set(flag, BOUNDS.includes(flag) ? boundAsJson(text) : text);
  }
  return requestJson<T>(call, `${pathOf(call, part)}?${query}`);
}

/** As for `set`, text that is not JSON is a string, unless it begins like JSON. */
function boundAsJson(text: string): string {
  const isJson = /^\s*["[{]/.test(text) || checkJson(text).fault === undefined;
  return isJson ? text : JSON.stringify(text);
}

function commonFields(call: Invocation): object {
  return { reason: call.required('reason'), unshare: call.has('unshare') };
}

/** Values are sent as they were typed, because `JSON.parse` would round a long number. */
async function sendPatch(call: Invocation, body: string): Promise<undefined> {
  const path = pathOf(call, 'patches');
  const applied = await requestJson<{ readonly id: number }>(call, path, Buffer.from(body));
  const undo = `coxswain machine undo ${shellWord(call.args[0] ?? '')} ${applied.id} --reason TEXT`;
  const text = `patch ${applied.id} was applied. To undo it: ${undo} ${connectionFlags(call)}`;
  return call.report(applied, printable(text));
}

/** Returns the JSON in an argument, which may be the contents of a file with a byte order mark. */
function jsonIn(name: string, given: string): string {
  const text = given.replace(/^\ufeff/, '');
  const { duplicate, fault } = checkJson(text);
  if (fault !== undefined) throw new CommandUsageError(`${name} is not JSON: ${whyNotJson(text)}`);
  if (duplicate === undefined) return text;
  throw new CommandUsageError(`${name} has the field ${duplicate} twice; remove one`);
}

function whyNotJson(text: string): string | undefined {
  if (text.trim() === '') return 'it is empty';
  if (text.startsWith('@')) return 'to pass the contents of a file, write "$(cat FILE)"';
  if (text.startsWith('\ufffd')) return 'it is not UTF-8; save its file as UTF-8';
  const isBareText = !/^\s*[[{"/#]/.test(text);
  return isBareText ? `put a string in double quotes, as in '"text"'` : explainJson(text);
}

/** A table escapes control characters. An escape means the same key only within typed JSON. */
function shownPath(path: string): string {
  const isSafe = (step: string) => step.startsWith('~=') || printable(step) === step;
  const steps = path.split('/');
  return steps.map((step) => (isSafe(step) ? step : `~=${JSON.stringify(step)}`)).join('/');
}

/** Resolves with the number of values that the export lacks. */
async function download(
  call: Invocation,
  signal: AbortSignal,
  write: (text: string) => Promise<unknown>,
): Promise<number> {
  const response = await requestDownload(call, pathOf(call, 'export'), signal);
  const cut = (cause?: unknown) =>
    new CoxswainError('ERR_TRANSPORT', 'the export is not complete; try again', { cause });
  async function* texts(): AsyncIterable<string> {
    try {
      yield* response.setEncoding('utf8');
    } catch (cause) {
      throw cut(cause);
    }
  }
  let tail = '';
  for await (const text of texts()) {
    tail = (tail + text).slice(-64 * 1024);
    await write(text);
  }
  const omitted = /\n\{"end":true,"lines":\d+,"omitted":(\d+)[^\n]*\n$/.exec(tail)?.[1];
  if (omitted === undefined) throw cut();
  return Number(omitted);
}

function entryTable(entries: readonly ShownEntry[]): string {
  const hasGuards = entries.some(({ guard }) => guard !== undefined);
  const rowOf = (path: string, type: string, guard: string, value: string) =>
    hasGuards ? [path, type, guard, value] : [path, type, value];
  const rows = entries.map((entry) => {
    const { guard = '', key, path, type } = entry;
    return rowOf(path === undefined ? key : shownPath(path), type, guard, cellOf(entry));
  });
  return table([rowOf('PATH', 'TYPE', 'GUARD', 'VALUE'), ...rows]);
}

function cellOf(entry: ShownEntry): string {
  const { size, start, type } = entry;
  if ('value' in entry) return clip(JSON.stringify(entry.value), MAX_CELL);
  if (start !== undefined) return `${clip(JSON.stringify(start), MAX_CELL)} (${size} characters)`;
  if (type === 'unread' || size === undefined) return `(${entry.partial})`;
  return `(size ${size})`;
}

function moreAfter({ next }: { readonly next?: string | undefined }): string {
  return next === undefined ? '' : printableLines(`\nmore: add --cursor=${shellWord(next)}`);
}

function dateOf(ms: number): string {
  return new Date(ms).toJSON() ?? 'never';
}
