// The refusal of a call that needs a declared field or index before a leader has created it.
// Callers recognise the refusal by the end of its message, so that wording must not change.
import { type MachineReply, REFUSED, refusalIn } from '../../envelopes/envelopes.ts';

const BUILDING = ' is still being built';
const WAITING = ' is not created yet; that happens once a member with this build leads';

/** Ends a step or a query, even if the user's code catches it. */
export class NotCreated extends Error {
  constructor(title: string, isBuilding: boolean) {
    super(title + (isBuilding ? BUILDING : WAITING));
  }

  get reply(): MachineReply {
    return [REFUSED, 'unknown', this.message];
  }
}

/** What the refused call has to wait for. Undefined for any other reply. */
export function awaitedIn(reply: MachineReply): 'build' | 'leader' | undefined {
  const message = refusalIn(reply)?.message;
  if (typeof message !== 'string') return undefined;
  if (message.endsWith(BUILDING)) return 'build';
  return message.endsWith(WAITING) ? 'leader' : undefined;
}
