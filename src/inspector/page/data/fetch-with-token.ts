// Sends a request with the page's token. Behind a load balancer, one URL is several members, of
// which one may have an old file of tokens. So a single 401 is not final, just as for a worker.

/** While a balancer avoids a restarted member, one of the other two can get twelve in a row. */
const MAX_ATTEMPTS = 30;
/** On a slow link, a wrong token fails after this time instead, but only after `MIN_ATTEMPTS`. */
const MAX_MS = 1000;
const MIN_ATTEMPTS = 4;

type TokenRequest = Omit<RequestInit, 'headers'> & {
  readonly headers?: Readonly<Record<string, string>>;
};

/** An empty token is not sent. Writes are repeated too, because they have no effect on a 401. */
export async function fetchWithToken(
  url: string,
  token: string,
  request: TokenRequest,
): Promise<Response> {
  if (token === '') return fetch(url, request);
  const headers = { ...request.headers, authorization: `Bearer ${token}` };
  const endMs = Date.now() + MAX_MS;
  for (let attempts = 1; ; attempts++) {
    const response = await fetch(url, { ...request, headers });
    const isLate = attempts >= MIN_ATTEMPTS && Date.now() >= endMs;
    if (response.status !== 401 || attempts === MAX_ATTEMPTS || isLate) return response;
    // An unread body would hold one of the browser's few connections.
    await response.arrayBuffer();
  }
}
