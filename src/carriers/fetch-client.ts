// An HTTP client that uses the host's `fetch`, which may be set up with a proxy or certificates.
import { readWebStream } from '../http/common/index.ts';
import type { HttpClient } from './messages.ts';

export function createFetchClient(call: typeof fetch): HttpClient {
  return {
    async post(url, headers, body, signal) {
      const request = { method: 'POST', redirect: 'manual', headers, body, signal } as const;
      const response = await call(url, request);
      return {
        status: response.status,
        header: (name) => response.headers.get(name) ?? undefined,
        // `fetch` has decompressed the body, although it still shows `content-encoding`.
        read: async (maxBytes) => ({
          bytes: await readWebStream(response.body, { maxBytes }),
          encoding: undefined,
        }),
      };
    },
    close: () => undefined,
  };
}
