export type { Announcement } from './announcement.ts';
export { decideFounding } from './founding.ts';
export { type LeaderView, type MemberRecord, type MembersStep, planMembers } from './growth.ts';
export { planVersions } from './machine-versions.ts';
