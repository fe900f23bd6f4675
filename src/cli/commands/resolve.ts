// The command with which an operator chooses between the states of a machine.

import { printable } from '../../errors.ts';
import { type CliCommand, table } from '../../host/argument-parser/index.ts';
import type { DisputeDescription, DisputedSide } from '../../http/internal.ts';
import { shellWord } from '../../lib/shell-word.ts';
import { CONNECTION_FLAGS, connectionFlags } from '../connection.ts';
import { requestJson } from '../request.ts';

export const resolve: CliCommand = {
  takes: 'MACHINE',
  summary: 'compares the diverged states of a machine, or keeps one; needs an admin',
  flags: {
    keep: { value: 'MEMBER', help: "gives this member's state to all, and resumes the machine" },
    ...CONNECTION_FLAGS,
  },
  notes: `Run this when the log output asks for it. Each member saves the state that it discards
in the directory 'lost', inside its data directory.`,
  async run(call) {
    const [machine = ''] = call.args;
    const path = `machine-states/${encodeURIComponent(machine)}`;
    const keep = call.text('keep');
    if (keep !== undefined) {
      const kept = await requestJson<object>(call, path, { keep });
      return call.report(kept, printable(`all members take the state of ${keep}`));
    }
    const found = await requestJson<DisputeDescription>(call, path);
    const [first, ...others] = found.sides;
    const next = `To keep one: coxswain resolve ${shellWord(machine)} --keep MEMBER`;
    const parts = [
      table([['MEMBERS', 'LAST RESULT'], ...found.sides.map(summaryOf)]),
      ...others.map((side) => differencesOf(first as DisputedSide, side)),
      printable(`${next} ${connectionFlags(call)}`),
    ];
    return call.report(found, parts.join('\n\n'));
  },
};

function summaryOf({ lastResult, members }: DisputedSide): readonly string[] {
  return [members.join(', '), lastResult === 0 ? '(none)' : `entry ${lastResult}`];
}

function differencesOf(first: DisputedSide, { count, differences, members }: DisputedSide): string {
  if (count === 0) {
    return printable(
      `On ${members.join(', ')}, only timers, messages or the order of values differ.`,
    );
  }
  const rows = differences.map(({ path, values }) => [
    path,
    ...values.map((value) => value ?? '(missing)'),
  ]);
  const head = ['PATH', ...[first.members, members].map((ids) => `ON ${ids.join(', ')}`)];
  const more = count > rows.length ? `\nand ${count - rows.length} more` : '';
  return table([head, ...rows]) + more;
}
