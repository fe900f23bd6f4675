// The names that other folders of this library use, and that are not part of the API.
export { TTL as LOCK_TTL } from './locks/lock-options.ts';
export { enclosingHolds } from './locks/nesting.ts';
export { listNodes, setNodeState } from './registry/operate-nodes.ts';
