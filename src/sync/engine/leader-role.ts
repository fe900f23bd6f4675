// Decides when this member sends requests to other sites: while it takes itself for the leader.
//
// That needs no lease, which would delay the next election after a crash. Two members may then send
// at once for a moment, which only costs traffic. Each sends committed versions alone, and a site
// applies a batch in one command, on the condition that its stored checkpoint has not moved.
import { whenAborted } from '../../host/index.ts';
import type { SyncProposer } from '../site/engine-options.ts';

/** The part of a `RaftNode` that shows its role. */
interface RoleSource {
  status(): { readonly role: string; readonly diverged: boolean };
  on(event: (typeof EVENTS)[number], listener: () => void): unknown;
  off(event: (typeof EVENTS)[number], listener: () => void): unknown;
}

const EVENTS = ['role', 'divergence', 'fault', 'closed'] as const;

/** Calls `changed` whenever this member begins or ceases to lead, until `signal` is aborted. */
export async function followLeadership(
  proposer: SyncProposer,
  signal: AbortSignal,
  changed: (isLeading: boolean) => void,
): Promise<void> {
  if (proposer.whileLeader === undefined) return changed(true);
  if (showsRole(proposer)) return followRole(proposer, signal, changed);
  const work = async (leadership: { readonly signal: AbortSignal }) => {
    changed(true);
    await untilAborted(AbortSignal.any([leadership.signal, signal]));
    changed(false);
  };
  // It rejects when the engine or the node is closed.
  await proposer.whileLeader(work, { signal }).catch(() => undefined);
}

async function followRole(
  node: RoleSource,
  signal: AbortSignal,
  changed: (isLeading: boolean) => void,
): Promise<void> {
  let wasLeading = false;
  const look = () => {
    const { diverged, role } = node.status();
    // A diverged member must not spread its state.
    const isLeading = role === 'leader' && !diverged && !signal.aborted;
    if (isLeading === wasLeading) return;
    wasLeading = isLeading;
    changed(isLeading);
  };
  for (const event of EVENTS) node.on(event, look);
  look();
  await untilAborted(signal);
  for (const event of EVENTS) node.off(event, look);
  look();
}

function showsRole(proposer: SyncProposer): proposer is SyncProposer & RoleSource {
  const { off, on } = proposer as { readonly on?: unknown; readonly off?: unknown };
  const hasEvents = typeof on === 'function' && typeof off === 'function';
  return hasEvents && 'role' in (proposer.status?.() ?? {});
}

function untilAborted(signal: AbortSignal): Promise<void> {
  return new Promise((resolve) => void whenAborted(signal, resolve));
}
