// Tells a store's refusal, which a retry would only repeat, from a failure that may pass.

interface StoreFailure {
  readonly name?: unknown;
  readonly code?: unknown;
  readonly retryable?: unknown;
  readonly status?: unknown;
  readonly statusCode?: unknown;
  readonly $metadata?: { readonly httpStatusCode?: unknown };
}

const LASTING = /Credential|INVALID_URL|CERT|ENOTFOUND|ENOENT|EACCES|EPERM/;
/** S3 sends some of these with the status 400. */
const PASSING = /Timeout|Throttl|SlowDown/;

/** Knows the errors of the AWS SDK, of Node.js, and those with an HTTP status. */
export function isRefusal(error: unknown): boolean {
  const { $metadata, code, name, retryable, status, statusCode } = (error ?? {}) as StoreFailure;
  if (typeof retryable === 'boolean') return !retryable;
  const kind = `${String(name)} ${String(code)}`;
  if (PASSING.test(kind)) return false;
  const http = Number($metadata?.httpStatusCode ?? statusCode ?? status ?? code);
  return LASTING.test(kind) || (http >= 300 && http < 500 && http !== 408 && http !== 429);
}
