export { expectedMarks, type Mark } from './marks/mark-labels.ts';
export { registers } from './member/registers.ts';
export { migrated } from './member/replicas.ts';
export { Sandbox } from './member/sandbox.ts';
export { drawPlan } from './plan/draw-plan.ts';
export type { Fault, Link, OperatorFault, SignalFault } from './plan/faults.ts';
export type { Minimized } from './plan/minimize.ts';
export type {
  AimedPlan,
  ChangesPlan,
  ClockPlan,
  DiskPlan,
  FaultFamily,
  NetworkPlan,
  Plan,
  ProcessPlan,
  SignalsPlan,
  SnapshotsPlan,
  StallsPlan,
  WorkloadPlan,
} from './plan/plan.ts';
export { Random } from './plan/random.ts';
export type { Only, SimulateOptions } from './plan/simulate-options.ts';
export type { SimulatedMachine, Subject, Workload } from './plan/subject.ts';
export type { Tuning } from './plan/tuning.ts';
export type { RunReport, Violation } from './run.ts';
export { minimize, replay, simulate, simulateWith } from './simulate.ts';
export { type RunLine, traceTo } from './trace.ts';
export type { Witness } from './witness.ts';
export type { Struck } from './world/injector.ts';
