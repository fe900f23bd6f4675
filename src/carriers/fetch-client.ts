// Calls other sites with a `fetch` of the host, which may know a proxy or certificates.
import type { Caller } from './messages.ts';
import { readWebStream } from './read-stream.ts';

export function createFetchCaller(call: typeof fetch): Caller {
  return {
    async post(url, headers, body, signal) {
      const request = { method: 'POST', redirect: 'manual', headers, body, signal } as const;
      const response = await call(url, request);
      return {
        status: response.status,
        header: (name) => response.headers.get(name) ?? undefined,
        // `fetch` has unpacked the body, and still shows the header.
        read: async (maxBytes) => ({
          bytes: await readWebStream(response.body, { maxBytes }),
          encoding: undefined,
        }),
      };
    },
    close: () => undefined,
  };
}
