// Derives the changes of a node's state from its events. Commands, ticks and installed snapshots
// all raise the commit index, and a repair is a `divergence` event.
import type { EventEmitter } from 'eventemitter3';
import type { Clock } from '../../contracts/index.ts';
import type { ReadHooks, StateChanges } from '../../machines/abilities/index.ts';
import type { NodeEvents } from './events.ts';

type ObservedNode = EventEmitter<NodeEvents> & { status(): { readonly commit: number } };

const EVENTS = ['committed', 'divergence', 'fault', 'closed'] as const;

export function nodeChanges(
  node: ObservedNode,
  clock: Clock,
  hooks: ReadHooks | undefined,
): StateChanges {
  return {
    clock,
    hooks,
    subscribe: (changed) => {
      for (const event of EVENTS) node.on(event, changed);
      return () => {
        for (const event of EVENTS) node.off(event, changed);
      };
    },
    // An entry is reported when it is committed, which may be before it is applied.
    consistency: () => ({ atLeastIndex: node.status().commit }),
  };
}
