// The page behind a load balancer, while some members lack its token.
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { FORMAT } from '../../../../src/inspector/messages.ts';
import { StreamConnection } from '../../../../src/inspector/page/data/connection.ts';
import { PageModel } from '../../../../src/inspector/page/data/model.ts';
import { inspectorViews } from '../../../../src/inspector/page/data/view-loader.ts';
import { sendRequest } from '../../../../src/inspector/page/edit/send-request.ts';

const url = 'http://127.0.0.1/inspector/';
const hello = JSON.stringify({ format: FORMAT, nowMs: 0, members: [], history: {}, happened: [] });

beforeEach(() => void vi.useFakeTimers({ toFake: ['Date'] }));
afterEach(() => {
  vi.useRealTimers();
  vi.unstubAllGlobals();
});

/** Answers the first `refusals` requests with `status`. */
function stubMembers(refusals: number, body: string, status = 401) {
  let left = refusals;
  const fetch = vi.fn(async () => new Response(body, { status: left-- > 0 ? status : 200 }));
  vi.stubGlobal('fetch', fetch);
  return fetch;
}

test.each([
  ['new', 29, 'admitted', 30],
  ['wrong', 30, 'refused', 30],
  ['', 1, 'refused', 1],
])("a stream with the token '%s' and %i refusals is %s", async (token, refusals, end, requests) => {
  const fetch = stubMembers(refusals, `event: hello\ndata: ${hello}\n\n`);
  const outcome = await new Promise((resolve) => {
    const endWith = (word: string) => () => resolve(connection.stop() ?? word);
    const hooks = { onHello: endWith('admitted'), onRefused: endWith('refused'), onUrgent() {} };
    const parts = { url, model: new PageModel(), token: () => token, ...hooks };
    const connection = new StreamConnection(parts, []);
    connection.start();
  });
  expect([outcome, fetch.mock.calls.length]).toEqual([end, requests]);
});

test('a view and a request of the editor pass a member that lacks the token', async () => {
  stubMembers(2, '{}');
  expect(await inspectorViews(() => 'new')(url)).toEqual({ view: {} });
  stubMembers(2, '{}');
  expect(await sendRequest(url, 'new', { method: 'PUT', body: '1' })).toMatchObject({ text: '{}' });
});

test('on a slow link, a wrong token fails after four attempts', async () => {
  const fetch = vi.fn(async () => {
    vi.advanceTimersByTime(600);
    return new Response('', { status: 401 });
  });
  vi.stubGlobal('fetch', fetch);
  await expect(sendRequest(url, 'wrong', {})).rejects.toMatchObject({ isDenied: true });
  expect(fetch).toHaveBeenCalledTimes(4);
});

test.each([403, 502])('a write is not repeated after the status %i', async (status) => {
  stubMembers(1, '{}', status);
  await expect(sendRequest(url, 'new', { method: 'PUT' })).rejects.toMatchObject({ status });
});
