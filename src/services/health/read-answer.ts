// What the result of a probe says about its node. Probes report a failure in many ways besides
// throwing, and none of them may pass for health.

import { printable } from '../../errors.ts';
import { isObject } from '../../lib/check-arguments.ts';

interface Answer {
  readonly degraded?: string;
  readonly ok?: unknown;
  readonly healthy?: unknown;
  readonly isHealthy?: unknown;
  readonly status?: unknown;
  readonly statusCode?: unknown;
}

/** The words for a failure in the health responses of Spring, Terminus, ASP.NET and gRPC. */
const FAILED = /^(down|error|fail|failed|unhealthy|out_of_service|not_serving)$/i;

/** Throws if the node does not work. Returns the reason if it is degraded. */
export function readAnswer(id: string, answer: unknown): string | undefined {
  if (answer instanceof Error) throw answer;
  if (answer === false) throw unhealthy(id, 'false');
  if (!isObject(answer)) return undefined;
  discardBody(answer);
  const { degraded, healthy, isHealthy, ok, status, statusCode } = answer as Answer;
  const code = [status, statusCode].find((each) => typeof each === 'number');
  // As for the probes of Kubernetes, a redirect is a success.
  const isHttp = code !== undefined && code >= 100 && code <= 599;
  if (isHttp && code >= 400) throw unhealthy(id, `the status ${code}`);
  if (typeof status === 'string' && FAILED.test(status)) {
    throw unhealthy(id, `the status ${status}`);
  }
  if (ok === false && !(isHttp && code >= 300)) throw unhealthy(id, 'ok: false');
  if (healthy === false || isHealthy === false) throw unhealthy(id, 'healthy: false');
  return degraded ?? undefined;
}

/** A response of `fetch` or of `node:http` keeps its connection until its body is read. */
function discardBody(answer: object): void {
  const body: unknown = Reflect.get(answer, 'body');
  if (body instanceof ReadableStream && !body.locked) body.cancel().catch(() => undefined);
  const resume: unknown = 'statusCode' in answer && Reflect.get(answer, 'resume');
  if (typeof resume === 'function') resume.call(answer);
}

/** Stands for the error that the probe could have thrown itself, so it has no code. */
function unhealthy(id: string, what: string): Error {
  return new Error(printable(`the node '${id}' does not work: its probe returned ${what}`));
}
