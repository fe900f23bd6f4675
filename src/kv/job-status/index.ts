// What the processes record about recurring jobs, and the status that the library, the paths under
// `/v1/` and the inspector derive from it.

export { allJobs, type JobPage, listJobs, pageOfJobs } from './list-jobs.ts';
export {
  type BegunAttempt,
  type JobRun,
  jobKeys,
  lostRun,
  type RunRecord,
  runRecordIn,
  type StoredSchedule,
} from './records.ts';
export { type JobStatus, jsonIn } from './status.ts';
