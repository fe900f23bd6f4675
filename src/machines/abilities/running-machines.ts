// Notices a state machine that is given to two running members. Each member would apply every
// command to it, so each command would count twice.
import type { Cancel } from '../../contracts/index.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';

/** A second member is refused for this machine. Other machines may have no state to share. */
export interface ExclusiveMachine {
  /** What the refusal calls it. */
  readonly exclusiveName: string;
}

/** No node may run this machine by itself. */
export interface RefusedMachine {
  readonly nodeRefusal: string;
}

/** A member that runs this machine runs its inner machines as well. */
export interface CompositeMachine {
  readonly innerMachines: readonly object[];
}

/** The members in this process that run each machine. */
const MEMBERS = new WeakMap<object, Set<{ readonly id: string }>>();

/**
 * Records that the member `id` runs `machine`, until the result is called. If another member runs
 * it or one of its parts, this throws ERR_INVALID_OPTION or calls `warn`.
 */
export function claimMachine(machine: object, id: string, warn: (message: string) => void): Cancel {
  const all = withParts(machine);
  let shared: string | undefined;
  for (const each of all) {
    const { nodeRefusal }: Partial<RefusedMachine> = each;
    if (typeof nodeRefusal === 'string') throw invalidArgument(nodeRefusal);
    const [other] = MEMBERS.get(each) ?? [];
    if (other === undefined) continue;
    const { exclusiveName: name }: Partial<ExclusiveMachine> = each;
    shared =
      `the members '${other.id}' and '${id}' were given the same ${name ?? 'state machine'}, so ` +
      'each command would be applied to it twice. Create one for each member';
    if (name === undefined) continue;
    const message = `${shared}, as in stateMachine: () => ${name}.create()`;
    throw invalidArgument(message);
  }
  if (shared !== undefined) warn(shared);
  const member = { id };
  for (const each of all) MEMBERS.set(each, (MEMBERS.get(each) ?? new Set()).add(member));
  return () => {
    for (const each of all) MEMBERS.get(each)?.delete(member);
  };
}

function withParts(machine: object): readonly object[] {
  const { innerMachines = [] }: Partial<CompositeMachine> = machine;
  return [machine, ...innerMachines.flatMap(withParts)];
}
