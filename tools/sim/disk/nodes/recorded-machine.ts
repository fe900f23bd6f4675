// A KvMachine that reports for each entry what it answered, and what it wrote.
import type { StateMachine } from '../../../../src/contracts/index.ts';
import type {
  KvAnswer,
  KvCommand,
  KvMachine,
  KvQuery,
  KvResult,
} from '../../../../src/kv/index.ts';
import type { Referee } from './referee.ts';

const EVERYTHING = { name: '', isPrefix: true } as const;

/** It has no `digest`: otherwise members would repair what the test has to find. */
export function recorded(
  machine: KvMachine,
  member: string,
  referee: Referee,
): StateMachine<KvCommand, KvResult, KvQuery, KvAnswer> {
  const recordAfter = (revision: number) => {
    for (let before = revision; before < machine.revision;) {
      const change = machine.changeAfter(before, EVERYTHING);
      // A missing change is noticed when the next one is recorded, or at the end.
      if (change === undefined) return;
      referee.wrote(member, before, change);
      before = change.revision;
    }
  };
  return {
    version: machine.version,
    ownCommand: (context) => machine.ownCommand(context),
    apply(command, context) {
      const before = machine.revision;
      const result = machine.apply(command, context);
      recordAfter(before);
      referee.applied(member, context.index, command, result);
      return result;
    },
    tick(context) {
      const before = machine.revision;
      machine.tick(context);
      recordAfter(before);
    },
    nextDeadlineMs: () => machine.nextDeadlineMs(),
    query: (query) => machine.query(query),
    snapshot: () => machine.snapshot(),
    changesSince: (index) => machine.changesSince(index),
    restore: (chunks, meta) => machine.restore(chunks, meta),
    restoreChanges: (chunks, meta) => machine.restoreChanges(chunks, meta),
  };
}
