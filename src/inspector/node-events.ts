// Turns the events of a node into messages for the page.
import type { NodeEvents } from '../node/index.ts';
import type { Occurrence } from './messages.ts';
import type { InspectedNode } from './options.ts';

/**
 * Calls `report` for each event that matters to an operator. Returns a function that unsubscribes.
 */
export function listenTo(node: InspectedNode, report: (event: Occurrence) => void): () => void {
  const listeners: Partial<NodeEvents> = {
    role: ({ role, term }) => report({ what: 'role', role, term }),
    leader: ({ leader, silentMs, term }) => report({ what: 'leader', leader, term, silentMs }),
    members: ({ effective }) => {
      report({ what: 'members', voters: effective.voters.map(({ id }) => id) });
    },
    snapshot: ({ index, origin }) => {
      if (origin === 'received') report({ what: 'snapshot', index });
    },
    stall: ({ ended, forMs, what: where }) => {
      if (ended) report({ what: 'stall', where, forMs });
    },
    divergence: ({ isSelf, repaired }) => {
      if (isSelf || repaired) report({ what: 'divergence', isRepaired: repaired });
    },
    fault: ({ code }) => report({ what: 'fault', code }),
    closed: () => report({ what: 'closed' }),
  };
  // Each listener matches its event name, which the type of a list cannot express.
  const all = Object.entries(listeners) as [keyof NodeEvents, () => void][];
  for (const [name, listener] of all) node.on(name, listener);
  return () => {
    for (const [name, listener] of all) node.off(name, listener);
  };
}
