// Finds the members from which a process can read a namespace while there is no leader.
import type { Clock } from '../../contracts/index.ts';
import { withDeadline } from '../../host/index.ts';
import type { KvProposer } from '../../kv/index.ts';
import { isRefusal } from '../../kv/internal.ts';

/** Behind a load balancer, each attempt may reach another member, and most may be down. */
const MAX_ATTEMPTS = 16;

/** Asks all members at once. The one with the highest revision comes first. It never rejects. */
export async function membersWithKeys(
  members: readonly KvProposer[],
  namespace: string,
  wait: { readonly clock: Clock; readonly ms: number; readonly closing: AbortSignal },
): Promise<readonly KvProposer[]> {
  const query = { type: 'list', namespace, prefix: '', limit: 1 } as const;
  const late = () => new Error('the member did not answer in time');
  const ask = async (member: KvProposer) => {
    const read = () => member.read(query, { consistency: 'local', timeoutMs: wait.ms });
    const { more, revision, versions } = await withDeadline({ ...wait, late }, read);
    return versions.length > 0 || more ? [{ member, revision }] : [];
  };
  const results = await Promise.allSettled(members.map((each) => ask(retrying(each, wait))));
  const found = results.flatMap((each) => (each.status === 'fulfilled' ? each.value : []));
  return found.sort((one, other) => other.revision - one.revision).map(({ member }) => member);
}

/** Retries a read that fails within `ms`. */
function retrying(
  member: KvProposer,
  { clock, ms }: { readonly clock: Clock; readonly ms: number },
): KvProposer {
  return {
    propose: (command, options) => member.propose(command, options),
    async read(query, options) {
      const untilMs = clock.now() + ms;
      for (let attempt = 1; ; attempt++) {
        try {
          return await member.read(query, options);
        } catch (error) {
          if (isRefusal(error) || attempt === MAX_ATTEMPTS || clock.now() >= untilMs) throw error;
        }
      }
    },
  };
}
