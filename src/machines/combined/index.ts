export {
  combineMachines,
  type PartNames,
  type PartProposer,
  type PartSession,
  partOf,
} from './combine-machines.ts';
export { CombinedMachine } from './combined-machine.ts';
export { PartsReader, packParts } from './combined-snapshot.ts';
export type {
  AnswerOf,
  AnyMachine,
  CommandOf,
  PartAnswer,
  PartCommand,
  PartQuery,
  PartResult,
  Parts,
  PartVersions,
  QueryOf,
  ResultOf,
} from './parts.ts';
