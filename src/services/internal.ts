// The names that other folders of this library use, and that are not part of the API.
export { TTL as LOCK_TTL } from './locks/lock-options.ts';
export { enclosingHolds } from './locks/nesting.ts';
export type { Override } from './registry/node-record.ts';
export { listRegistry, setNodeState, setNodeWeight } from './registry/operate-nodes.ts';
