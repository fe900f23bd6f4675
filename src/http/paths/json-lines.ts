// Sends a long response for an admin, at the pace at which it is read.
import { withDeadline } from '../../host/index.ts';
import { requireRight } from '../access/rights.ts';
import { unavailable } from '../common/index.ts';
import { type ApiExchange, principalOf } from '../exchange.ts';

const HEADERS = {
  'content-type': 'application/x-ndjson',
  'cache-control': 'no-store',
  'x-content-type-options': 'nosniff',
};
/** A reader that has stopped would keep a view of the state. */
const STALL_MS = 60_000;

/** Rejects only before the first byte. After that, a failure breaks the connection. */
export async function sendLines(
  { ended, parts, request, response }: ApiExchange,
  chunks: AsyncIterable<string>,
): Promise<undefined> {
  if (request.method === 'HEAD') return void response.writeHead(200, HEADERS).end();
  const deadline = { clock: parts.clock, ms: STALL_MS, late: () => unavailable('nobody reads') };
  let fail: ((error: Error) => void) | undefined;
  let isGone = false;
  void ended.then(() => {
    isGone = true;
    fail?.(unavailable('the connection is closed'));
  });
  const write = (chunk: string) =>
    new Promise<void>((resolve, reject) => {
      fail = reject;
      response.write(chunk, (error) => (error ? reject(error) : resolve()));
    });
  try {
    for await (const chunk of chunks) {
      if (isGone) return undefined;
      // A slow download may outlast its token.
      requireRight(principalOf(parts, request), 'admin');
      if (!response.headersSent) response.writeHead(200, HEADERS);
      if (chunk !== '') await withDeadline(deadline, () => write(chunk));
    }
    response.end();
  } catch (error) {
    if (!response.headersSent) throw error;
    response.destroy();
  }
  return undefined;
}
