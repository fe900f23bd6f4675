export { tryEndPoints } from './end-points.ts';
export { OwnClock } from './own-clock.ts';
export { drawNodesPlan } from './plan.ts';
export type { BrokenRule, NodesLine } from './referee.ts';
export { type NodesReport, simulateNodes } from './simulate-nodes.ts';
export { openStorage, type StorageName, storageOf } from './stored-on.ts';
