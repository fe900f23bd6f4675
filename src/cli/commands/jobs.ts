// The command `jobs`.

import type { JobPage, JobStatus } from '../../kv/job-status/index.ts';
import { type CliCommand, table } from '../argument-parser/index.ts';
import { CONNECTION_FLAGS } from '../connection.ts';
import { requestJson } from '../request.ts';

const HEAD = ['JOB', 'SCHEDULE', 'LAST RUN', 'NEXT RUN', 'RESULT'];

export const jobs: CliCommand = {
  takes: '',
  summary: 'lists the recurring jobs, with their last and next runs',
  flags: CONNECTION_FLAGS,
  async run(call) {
    const all: JobStatus[] = [];
    for (let more = true; more;) {
      const after = encodeURIComponent(all.at(-1)?.name ?? '');
      const page = await requestJson<JobPage>(call, `jobs?after=${after}`);
      all.push(...page.jobs);
      more = page.more;
    }
    return call.report(all, table([HEAD, ...all.map(rowOf)]));
  },
};

function rowOf(job: JobStatus): string[] {
  const { lastRun, name, schedule, timeZone = '' } = job;
  const when = typeof schedule === 'number' ? `every ${schedule} ms` : `${schedule} ${timeZone}`;
  return [name, when, timeOf(lastRun?.dueAt), nextOf(job), resultOf(job)];
}

function nextOf({ isOverdue, nextAt, runningIn }: JobStatus): string {
  if (runningIn === undefined) return timeOf(nextAt) + (isOverdue ? ' (overdue)' : '');
  return runningIn === '' ? 'running' : `running on ${runningIn}`;
}

function resultOf({ lastRun }: JobStatus): string {
  if (lastRun?.process === undefined) return lastRun?.result ?? '-';
  const { attempts = 1, durationMs, error, process, result } = lastRun;
  const again = attempts > 1 ? `, attempt ${attempts}` : '';
  const after = durationMs === undefined ? '' : ` after ${durationMs} ms`;
  return `${result}${after} on ${process}${again}${error ? `: ${error}` : ''}`;
}

function timeOf(atMs: number | undefined): string {
  return atMs === undefined ? '-' : new Date(atMs).toISOString().replace('.000', '');
}
