// Interprets the return value of a probe. Probes report failure in many ways besides throwing, and
// none of them may be mistaken for success.

import { printable } from '../../errors.ts';
import { isObject } from '../../lib/check-arguments.ts';

interface ProbeResponse {
  readonly degraded?: string;
  readonly ok?: unknown;
  readonly healthy?: unknown;
  readonly isHealthy?: unknown;
  readonly status?: unknown;
  readonly statusCode?: unknown;
}

/** The failure statuses in the health responses of Spring, Terminus, ASP.NET and gRPC. */
const FAILED = /^(down|error|fail|failed|unhealthy|out_of_service|not_serving)$/i;

/** Throws if the node is unhealthy. Returns the reason if it is degraded. */
export function readProbeResult(id: string, response: unknown): string | undefined {
  if (response instanceof Error) throw response;
  if (response === false) throw unhealthy(id, 'false');
  if (!isObject(response)) return undefined;
  discardBody(response);
  const { degraded, healthy, isHealthy, ok, status, statusCode } = response as ProbeResponse;
  const code = [status, statusCode].find((each) => typeof each === 'number');
  // A redirect counts as a success, as in Kubernetes probes.
  const isHttp = code !== undefined && code >= 100 && code <= 599;
  if (isHttp && code >= 400) throw unhealthy(id, `the status ${code}`);
  if (typeof status === 'string' && FAILED.test(status)) {
    throw unhealthy(id, `the status ${status}`);
  }
  if (ok === false && !(isHttp && code >= 300)) throw unhealthy(id, 'ok: false');
  if (healthy === false || isHealthy === false) throw unhealthy(id, 'healthy: false');
  return degraded ?? undefined;
}

/** A response from `fetch` or `node:http` holds its connection until its body is read. */
function discardBody(response: object): void {
  const body: unknown = Reflect.get(response, 'body');
  if (body instanceof ReadableStream && !body.locked) body.cancel().catch(() => undefined);
  const resume: unknown = 'statusCode' in response && Reflect.get(response, 'resume');
  if (typeof resume === 'function') resume.call(response);
}

/** Replaces the error that the probe could have thrown itself, so it has no code. */
function unhealthy(id: string, what: string): Error {
  return new Error(printable(`the node '${id}' does not work: its probe returned ${what}`));
}
