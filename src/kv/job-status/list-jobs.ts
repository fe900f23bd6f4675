// Lists the jobs, from a member's own state or through a proposer. Every release records the
// schedule of a job, so those keys say which jobs exist.
import type { ReadOptions } from '../../contracts/index.ts';
import type { Version } from '../../versions/index.ts';
import type { KvAnswer, KvMachine, KvProposer, KvQuery } from '../index.ts';
import { jobKeys } from './records.ts';
import { type JobStatus, statusOf } from './status.ts';

export interface JobPage {
  readonly jobs: readonly JobStatus[];
  readonly more: boolean;
}

export interface JobRange {
  /** The name of the last job on the page before, or the empty string. */
  readonly after: string;
  /** Undefined: all. A job belongs to the namespace before the first `/` in its name. */
  readonly namespaces: Pick<ReadonlySet<string>, 'has'> | undefined;
  readonly nowMs: number;
}

const NAMESPACE = '.cluster';
const PREFIX = jobKeys('').schedule;
const PAGE_JOBS = 100;

export function pageOfJobs(machine: KvMachine, { after, namespaces, nowMs }: JobRange): JobPage {
  const jobs: JobStatus[] = [];
  for (let last = after, more = true; more;) {
    const page = machine.query(listAfter(last));
    more = page.more === true;
    for (const schedule of page.versions) {
      last = nameOf(schedule);
      if (namespaces?.has(last.split('/', 1).join()) === false) continue;
      if (jobs.length === PAGE_JOBS) return { jobs, more: true };
      const answers = queriesOf(schedule).map((query) => machine.query(query));
      jobs.push(statusFrom(schedule, answers, nowMs));
    }
  }
  return { jobs, more: false };
}

export function allJobs(machine: KvMachine, nowMs: number): readonly JobStatus[] {
  const jobs: JobStatus[] = [];
  for (let more = true; more;) {
    const after = jobs.at(-1)?.name ?? '';
    const page = pageOfJobs(machine, { after, namespaces: undefined, nowMs });
    jobs.push(...page.jobs);
    more = page.more;
  }
  return jobs;
}

export async function listJobs(
  proposer: KvProposer,
  nowMs: number,
  options: ReadOptions,
): Promise<readonly JobStatus[]> {
  const read = (query: KvQuery) => proposer.read(query, options);
  const readStatus = async (schedule: Version) =>
    statusFrom(schedule, await Promise.all(queriesOf(schedule).map(read)), nowMs);
  const jobs: JobStatus[] = [];
  for (let more = true; more;) {
    const page = await read(listAfter(jobs.at(-1)?.name ?? ''));
    more = page.more === true;
    jobs.push(...(await Promise.all(page.versions.map(readStatus))));
  }
  return jobs;
}

function listAfter(name: string): KvQuery {
  const range = { prefix: PREFIX, after: PREFIX + name, limit: PAGE_JOBS };
  return { type: 'list', namespace: NAMESPACE, ...range };
}

function nameOf(schedule: Version): string {
  return schedule.key.slice(PREFIX.length);
}

function queriesOf(schedule: Version): readonly KvQuery[] {
  const { checkpoint, lock, runs } = jobKeys(nameOf(schedule));
  return [
    { type: 'get', namespace: NAMESPACE, key: checkpoint },
    { type: 'get', namespace: NAMESPACE, key: runs },
    { type: 'lock', lock },
  ];
}

function statusFrom(schedule: Version, answers: readonly KvAnswer[], nowMs: number): JobStatus {
  const [checkpoint, runs] = answers.map(({ versions }) => versions[0]);
  return statusOf(nameOf(schedule), { schedule, checkpoint, runs, lock: answers[2]?.lock }, nowMs);
}
