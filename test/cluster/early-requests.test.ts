// A request that reaches a member before that member is prepared.
import { expect, test, vi } from 'vitest';
import { Endpoints } from '../../src/cluster/endpoints.ts';
import { ManualClock } from '../../src/testkit/index.ts';

test('a request that comes just before the start is served', async () => {
  const clock = new ManualClock();
  const endpoints = new Endpoints({ node: () => undefined, tokens: {}, isMember: true, clock });
  const [api, request, response] = [vi.fn(), { url: '/v1/keys/app/a' }, {}];
  endpoints.handler(request, response);
  await clock.advance(1500);
  endpoints.serveClients(api);
  await clock.advance(5000);
  expect(api.mock.calls).toEqual([[request, response, undefined]]);
});
