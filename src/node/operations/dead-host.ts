// Recognises a call that adds a member's id at another address, to replace a host that has died.
import type { Member, MembershipChange } from '../../contracts/index.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';

/** The new host, if the change does nothing else than add a member's id at another address. */
export function newHostIn(
  change: MembershipChange,
  members: readonly Member[],
): Member | undefined {
  const [host] = change.add ?? [];
  if (host === undefined || Object.values(change).flatMap((list) => list ?? []).length > 1) {
    return undefined;
  }
  const isMoved = members.some(({ address, id }) => id === host.id && address !== host.address);
  return isMoved ? host : undefined;
}

/** Throws ERR_INVALID_OPTION unless the member has been silent for long enough. */
export function checkDead(id: string, silentMs: number, replaceAfterMs: number): void {
  if (silentMs >= replaceAfterMs) return;
  throw invalidArgument(
    `changeMembers: ${id} is a member at another address, and may be alive. Another host can ` +
      `replace it once this leader has not heard from it for ${replaceAfterMs} ms (replaceAfterMs)`,
  );
}
