export { tryEndPoints } from './end-points.ts';
export type { Node } from './member.ts';
export { OwnClock } from './own-clock.ts';
export { drawNodesPlan } from './plan.ts';
export type { BrokenRule, NodesLine } from './referee.ts';
export { type NodesReport, simulateNodes } from './simulate-nodes.ts';
export { type SimulatedHost, simulatedHost } from './simulated-host.ts';
export { openStorage, type StorageName, storageOf } from './stored-on.ts';
