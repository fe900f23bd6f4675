// The exceptions that docs/guide/releases.md states. A run may be wrong only if one of them applies
// to it, and the log has said so.
import type { SimulatedEvent } from 'coxswain/testkit';
import type { Finding } from './model.ts';
import type { Mistake } from './plan.ts';

export interface Circumstances {
  readonly mistake: Mistake;
  readonly isOrderly: boolean;
  /** The faults, and the lines about this machine. */
  readonly events: readonly SimulatedEvent[];
  /** A wrong stand-in has run while no member with the earlier code did, and none had differed. */
  readonly wasUnwatched: boolean;
  /** The operator had to choose a state. */
  readonly wasChosen: boolean;
}

/** The name of the exception that covers this finding, if there is one. */
export function exceptionFor([kind]: Finding, run: Circumstances): string | undefined {
  const { events, isOrderly, mistake, wasChosen, wasUnwatched } = run;
  const isLogged = (words: RegExp) => events.some(({ message = '' }) => words.test(message));
  const hasLostDisk = events.some((event) => event.kind === 'lost-disk');
  // A member answers queries from its own state until a comparison goes against it.
  if (mistake === 'forgotten' && kind === 'query' && isLogged(/runs another build/))
    return 'a query';
  if (isOrderly || mistake === 'right' || mistake === 'refused') return undefined;
  if (mistake === 'stand-in') {
    if (wasUnwatched && isLogged(/has no definition for it/)) return 'no earlier code ran';
    const isGone = (wasChosen || hasLostDisk) && isLogged(/coxswain resolve/);
    return isGone ? 'the last proven state was lost' : undefined;
  }
  if (mistake === 'setting') {
    // The members cannot know that a result is wrong before they have compared it.
    if (kind !== 'lost' && isLogged(/differs|diverged|another outcome|looks like a bug/))
      return 'impure';
    if (isLogged(/computed it by itself/)) return 'impure, a tie with a copy';
    return hasLostDisk && isLogged(/differs|diverged|looks like a bug/)
      ? 'impure, a disk lost'
      : undefined;
  }
  // Every code of a forgotten version books each payment, so none may be missing.
  if (kind === 'lost') return undefined;
  if (wasChosen && isLogged(/two builds with the same version/)) return 'the operator chose';
  if (isLogged(/the replay of the log/)) return 'a replay with edited code';
  if (isLogged(/a snapshot has replaced the state.* is in /)) return 'a snapshot from edited code';
  if (isLogged(/no majority is equal. The state of/)) return 'edited code, no two members equal';
  return hasLostDisk && isLogged(/runs another build/) ? 'edited code, a disk lost' : undefined;
}
