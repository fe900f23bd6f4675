// The output of the command line, for people or as JSON.

import { inspect } from 'node:util';
import type { LogPosition, Member, Members } from '../../contracts/index.ts';
import { printable } from '../../errors.ts';
import {
  describeChanges,
  inputOfCall,
  isCall,
  type LoggedChanges,
  unwrap,
} from '../../machines/index.ts';
import type {
  Conversion,
  DumpedEntry,
  RecoverOptions,
  Recovery,
  Salvage,
  StoreSummary,
  Verification,
} from '../../maintenance/index.ts';

/** Writes a value as one line of JSON. Bytes become hexadecimal digits. */
export function json(value: unknown): string {
  return textOf([JSON.stringify(value, plain)]);
}

function plain(this: Readonly<Record<string, unknown>>, key: string, value: unknown): unknown {
  // `value` is no longer a Buffer, because Buffers have a toJSON method.
  const { [key]: original } = this;
  if (original instanceof Uint8Array) return Buffer.from(original).toString('hex');
  return typeof value === 'bigint' ? `${value}` : value;
}

export function verificationText({ entries, findings, snapshotBytes }: Verification): string {
  const snapshot = snapshotBytes > 0 ? `a snapshot of ${snapshotBytes} bytes` : 'no snapshot';
  const read = `${entries} entries and ${snapshot}`;
  if (findings.length === 0) return `no damage found in ${read}\n`;
  const damaged = findings.map(
    ({ code, problem }) =>
      `${code === 'ERR_INVALID_OPTION' ? 'not checked' : 'damaged'}: ${problem}`,
  );
  const advice = new Set(findings.map((each) => `what to do: ${each.advice}`));
  return textOf([...damaged, ...advice, `readable: ${read}`]);
}

export function summaryText(summary: StoreSummary): string {
  const { base, entries, hardState, last, lastTimeMs, members, owner, snapshot } = summary;
  if (owner === undefined) return 'no member has used this store yet\n';
  const { boots, clusterId, id, incarnation, isDiverged } = owner;
  const { commit, term, votedFor = 'nobody' } = hardState;
  const kinds = Object.entries(entries).map(
    ([kind, { bytes, count }]) => `${count} ${kind} (${bytes} bytes)`,
  );
  const isCommitted = members.committed.version === members.version;
  const lines = [
    `member    ${id} of cluster ${clusterId}`,
    incarnation === undefined ? 'a backup' : `store     ${incarnation}, boots: ${boots}`,
    `vote      term ${term}, for ${votedFor}`,
    `log       after ${nameOf(base)} to ${nameOf(last)}, written ${timeText(lastTimeMs)}`,
    `committed ${commit}`,
    `entries   ${kinds.join(', ') || 'none'}`,
    `members   ${membersText(members.effective)}${isCommitted ? '' : '; not committed'}`,
    `snapshot  ${snapshot === undefined ? 'none' : `${nameOf(snapshot)}, ${snapshot.bytes} bytes`}`,
  ];
  if (snapshot?.parts !== undefined) lines.push(`parts     ${snapshot.parts}`);
  if (snapshot?.synced !== undefined) {
    lines.push(`shallow   the machine's own data must have entry ${nameOf(snapshot.synced)}`);
  }
  if (isDiverged) lines.push('its state machine has diverged from the majority');
  return textOf(lines);
}

export function entryText({ body, bytes, index, kind, term, timeMs }: DumpedEntry): string {
  const line = [nameOf({ index, term }), timeText(timeMs), kind, `${bytes} bytes`];
  if (body !== undefined) line.push(inspect(withInputs(body), IN_FULL));
  return textOf([line.join(' ')]);
}

/** Describes an entry. If several calls share it, each gets a line of its own. */
export function entryLines(entry: DumpedEntry): readonly string[] {
  const body = Object(withInputs(entry.body));
  const { by, machine, steps } = Object(body.command ?? body);
  if (!Array.isArray(steps) || steps.length < 2) return [entryText(entry).trimEnd()];
  const title = entryText({ ...entry, body: { machine, by, steps: steps.length } });
  return [title, ...steps.map((step) => textOf([inspect(step, IN_FULL)]))].map((line) =>
    line.trimEnd(),
  );
}

const IN_FULL = {
  breakLength: Infinity,
  compact: true,
  depth: Infinity,
  maxArrayLength: Infinity,
  maxStringLength: Infinity,
};

/** Decodes the inputs in a call of a defined machine, and in the changes of a transactional one. */
function withInputs(body: unknown): unknown {
  const { call, command, set, type } = (body ?? {}) as Record<string, unknown>;
  try {
    if (command !== undefined) return { ...(body as object), command: withInputs(command) };
    if (type === 'changes') {
      const { machine } = body as { machine: string };
      return { type, machine, ...describeChanges(set as LoggedChanges) };
    }
    if (type !== 'machine' || !isCall(call)) return body;
    return { ...(body as object), call: call.with(2, unwrap(inputOfCall(call))) };
  } catch {
    // The command of a custom state machine only looks like one of those.
    return body;
  }
}

export function recoveryText(recovery: Recovery, begun: RecoverOptions): string {
  const { committed, from, isDiverged, last, lastTimeMs } = recovery;
  const { address, cluster, id } = begun;
  const options = { cluster, id, address, bootstrap: [{ id, address }] };
  const lines = [
    `Created the first member of cluster ${cluster} from the data of ${from}.`,
    `With openCluster or serve, start it with the name ${cluster}, the id ${id}, and a list of all`,
    `members in which ${id} is at ${address}. Start the others on empty data directories.`,
    'With RaftNode.open, open it with',
    ...`  ${inspect(options, { breakLength: 100 })}`.split('\n'),
    'and let other members join with join: true, on empty data directories.',
    'Do not recover them too: each recovery begins a separate cluster.',
    '',
    `Everything after entry ${nameOf(last)}, written ${timeText(lastTimeMs)}, is lost.`,
    ...(recovery.salvage === undefined ? [] : salvageLines(recovery.salvage)),
  ];
  if (last.index > committed) {
    lines.push(
      `Entries after ${committed} were kept, although ${from} did not know whether they were`,
      'committed. Callers may have been told that these commands failed.',
    );
  }
  if (isDiverged) {
    lines.push(
      `The state machine of ${from} had diverged from the majority: recover another member if ` +
        'you can.',
    );
  }
  lines.push('Never start an old member again: it would go on as a member of the old cluster.');
  return textOf(lines);
}

function salvageLines({ dropped, entries, problems, snapshot }: Salvage): readonly string[] {
  const lines = [
    ...problems.map((problem) => `Damaged: ${problem}.`),
    ...(snapshot ? [`The snapshot of entry ${snapshot.index} comes from ${snapshot.of}.`] : []),
    ...entries.map(({ first, last, of }) => `Entries ${first} to ${last} come from ${of}.`),
  ];
  if (dropped === undefined) return lines;
  const range = `Entries ${dropped.first} to ${dropped.last} were dropped`;
  return [...lines, `${range}. Callers may have been told that these commands succeeded.`];
}

export function conversionText({ isNew, last }: Conversion, path: string, isGone: boolean): string {
  const lines = isNew
    ? [
        `${path} is now a data directory of FileStorage. Its log was copied up to entry`,
        `${nameOf(last)}, and the copy was read again. Open the member with FileStorage`,
        'from now on: LevelStorage refuses the data directory.',
      ]
    : [`${path} is a data directory of FileStorage already.`];
  if (isGone) lines.push('It has no log of LevelStorage any more.');
  else if (isNew) lines.push('The old log is still there. The option --remove removes it.');
  return textOf(lines);
}

/** Ids, addresses and paths may hold control characters. Their escapes are valid in JSON, too. */
function textOf(lines: readonly string[]): string {
  return lines.map((line) => `${printable(line)}\n`).join('');
}

function nameOf({ index, term }: LogPosition): string {
  return `${index}@${term}`;
}

/** Log time may be outside the range of dates. */
function timeText(timeMs: number): string {
  const date = new Date(timeMs);
  return Number.isNaN(date.getTime()) ? `${timeMs} ms` : date.toISOString();
}

function membersText({ learners, outgoing, voters }: Members): string {
  const parts = [
    ['', voters],
    ['outgoing ', outgoing],
    ['learners ', learners],
  ] as const;
  return parts
    .filter(([, members]) => members.length > 0)
    .map(([what, members]) => what + members.map(memberText).join(', '))
    .join('; ');
}

function memberText({ address, id }: Member): string {
  return `${id} (${address})`;
}
