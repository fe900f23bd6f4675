export type { Announcement, MachineVersion } from './announcement.ts';
export { decideBootstrap } from './bootstrap.ts';
export {
  areCodePrints,
  type CodePrints,
  callLabel,
  findCodeChanges,
  isOtherMachine,
} from './code-changes.ts';
export {
  compareStates,
  findFirstDifference,
  MAX_LISTED,
  type MachineReport,
  type StateVerdict,
} from './comparison.ts';
export { type LeaderView, type MemberRecord, type MembersStep, planMembers } from './growth.ts';
export { planVersions, versionIn } from './machine-versions.ts';
export { type Contender, chooseSuccessor } from './succession.ts';
