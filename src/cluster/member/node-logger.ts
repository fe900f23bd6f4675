// Adapts two warnings of a node to `openCluster`, whose leader changes the members by itself.
import type { Logger } from '../../contracts/index.ts';

/** Replaces the node's advice to call `changeMembers`. */
export const NOT_ADDED: string =
  'it waits for the leader to add it, which needs a majority of the members. After a lost disk, ' +
  "the leader does that by itself, usually within 20 s. If the leader's " +
  'list lacks this member, or has its former address, run `npx coxswain members add ID ADDRESS`, ' +
  'or restart the others with the new list. If a majority has lost its disks, use ' +
  '`npx coxswain log recover` on one member only';

interface NodeWarning {
  readonly hasEvenVoters?: boolean;
  readonly waitsToBeAdded?: boolean;
}

/** An even number of voters is only a step on the way to a list whose length is odd. */
export function nodeLogger(logger: Logger, listed: number): Logger {
  const warn = (fields: NodeWarning, message: string) => {
    if (fields.hasEvenVoters === true && listed % 2 === 1) logger.info(fields, message);
    else logger.warn(fields.waitsToBeAdded === true ? { reason: NOT_ADDED } : fields, message);
  };
  return { ...logger, warn };
}
