// Finds the members from which a process can read a namespace while there is no leader.
import type { Clock } from '../../contracts/index.ts';
import { pause, whenAborted, withDeadline } from '../../host/index.ts';
import type { KvProposer } from '../../kv/index.ts';
import { isRefusal } from '../../kv/internal.ts';

/** Behind a load balancer, each attempt may reach another member, and most may be down. */
const MAX_ATTEMPTS = 16;
/** The delays between hedged reads. A page gets longer, because it may just be large. */
const HEDGE_MS = { search: 250, page: 1000 };
const MAX_HEDGES = 7;

export interface MemberWithKeys {
  readonly member: KvProposer;
  readonly revision: number;
}

/** Asks all members at once. The one with the highest revision comes first. It never rejects. */
export async function membersWithKeys(
  members: readonly KvProposer[],
  namespace: string,
  wait: { readonly clock: Clock; readonly ms: number; readonly closing: AbortSignal },
): Promise<readonly MemberWithKeys[]> {
  const query = { type: 'list', namespace, prefix: '', limit: 1 } as const;
  const late = () => new Error('the member did not answer in time');
  const ask = async (member: KvProposer) => {
    const searched = hedged(member, wait.clock, HEDGE_MS.search);
    const read = (signal: AbortSignal) =>
      searched.read(query, { consistency: 'local', signal, timeoutMs: wait.ms });
    const { more, revision, versions } = await withDeadline({ ...wait, late }, read);
    return versions.length > 0 || more ? [{ member, revision }] : [];
  };
  const results = await Promise.allSettled(members.map((each) => ask(retrying(each, wait))));
  const found = results.flatMap((each) => (each.status === 'fulfilled' ? each.value : []));
  return found
    .sort((one, other) => other.revision - one.revision)
    .map(({ member, revision }) => ({
      member: hedged(member, wait.clock, HEDGE_MS.page),
      revision,
    }));
}

/**
 * Sends an unanswered read again every `everyMs`, and takes the first answer, because a load
 * balancer may have chosen a member that hangs. Only the first read's failure ends the call.
 */
function hedged(member: KvProposer, clock: Clock, everyMs: number): KvProposer {
  return {
    propose: (command, options) => member.propose(command, options),
    async read(query, options) {
      const ending = new AbortController();
      const { signal } = ending;
      const leave = whenAborted(options?.signal, () => ending.abort(options?.signal?.reason));
      const first = member.read(query, { ...options, signal });
      const hedges = Array.from({ length: MAX_HEDGES }, async (_, at) => {
        await pause(clock, (at + 1) * everyMs, signal);
        signal.throwIfAborted();
        return member.read(query, { ...options, signal });
      });
      try {
        return await Promise.race([first, Promise.any([first, ...hedges])]);
      } finally {
        leave();
        ending.abort();
      }
    },
  };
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
          options?.signal?.throwIfAborted();
          if (isRefusal(error) || attempt === MAX_ATTEMPTS || clock.now() >= untilMs) throw error;
        }
      }
    },
  };
}
