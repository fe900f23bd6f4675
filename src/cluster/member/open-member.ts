// Opens a member on this host, and keeps the application away until a restore is complete.
//
// A restored cluster begins by skipping its lost revisions and renewing its instance ID. Both would
// end a watch that had begun before. The restored member does that alone, so the wait is short.
import { systemClock, withDeadline } from '../../host/index.ts';
import type { ClusterSettings } from '../options/settings.ts';
import { MemberBackend } from './member-backend.ts';
import { DEFAULT_MS } from './member-proposer.ts';
import { systemHost } from './system-host.ts';

/** Resolves when the folder and the ports are open. It waits for no other member. */
export async function openMember(settings: ClusterSettings): Promise<MemberBackend> {
  const backend = await MemberBackend.open(settings, systemHost(settings));
  const { restoring } = backend.member;
  if (restoring === undefined) return backend;
  // A member that cannot finish still opens: its calls and `ready` say what it is waiting for.
  const deadline = { clock: systemClock, ms: DEFAULT_MS, late: () => new Error('late') };
  await withDeadline(deadline, () => Promise.race([restoring, backend.fault])).catch(() => {});
  return backend;
}
