export {
  createMemoryCluster,
  MemoryCluster,
  type MemoryClusterOptions,
} from './memory-cluster.ts';
export { MemoryNetwork, type MemoryNetworkOptions } from './memory-network.ts';
export { MemorySnapshotStore } from './memory-snapshot-store.ts';
export { MemoryStorage } from './memory-storage.ts';
/** @internal */
export { PausingClock } from './pausing-clock.ts';
