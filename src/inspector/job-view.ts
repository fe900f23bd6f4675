// Reads one page of recurring jobs from this member's own state.
import { pageOfJobs } from '../kv/job-status/index.ts';
import type { KeyViewer } from './key-views.ts';
import type { JobsView } from './messages.ts';

/** An error's message may quote a value, so it is hidden whenever values are. */
export function jobsView(viewer: KeyViewer, query: URLSearchParams, nowMs: number): JobsView {
  const { machine, namespaces, showsValues } = viewer;
  const { jobs, more } = pageOfJobs(machine, {
    after: query.get('after') ?? '',
    namespaces,
    nowMs,
  });
  const items = jobs.map(({ lastRun, ...job }) => ({
    ...job,
    lastRun: showsValues ? lastRun : lastRun && { ...lastRun, error: undefined },
  }));
  const next = more ? items.at(-1)?.name : undefined;
  return { view: 'jobs', revision: machine.revision, showsValues, items, next };
}
