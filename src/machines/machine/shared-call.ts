// Several commands of a transactional machine that travel as one call, and share one log entry.
//
// The leader runs the commands in order, and may stop before any of them. Its reply lists the
// replies of those that have run, so the caller has to send the rest again.
//
// A shared call has the form of a request to the outbox. So a machine that logs commands finds it
// malformed in every release, and changes nothing.
import {
  inputOfCall,
  isBuiltIn,
  kindOfReply,
  libraryCommand,
  type MachineCall,
  type MachineReply,
  RETURNED,
  valueOfReply,
} from '../envelopes/envelopes.ts';

export const MAX_SHARED_CALLS = 1024;

export function sharedCallOf(calls: readonly MachineCall[]): MachineCall {
  return libraryCommand({ type: 'shared', calls });
}

/** Undefined for any other call. The items come from a client, and have not been checked. */
export function callsIn(call: MachineCall): readonly unknown[] | undefined {
  if (!isBuiltIn(call)) return undefined;
  const { calls, type } = Object(inputOfCall(call));
  return type === 'shared' && Array.isArray(calls) ? calls : undefined;
}

/** The replies of the commands that have run. Undefined if the shared call itself was refused. */
export function repliesIn(reply: MachineReply): readonly MachineReply[] | undefined {
  const replies = kindOfReply(reply) === RETURNED ? valueOfReply(reply) : undefined;
  return Array.isArray(replies) ? replies : undefined;
}
