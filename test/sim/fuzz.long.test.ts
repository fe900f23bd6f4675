// The fuzzer runs, finds what is planted, and finds nothing else in a moment.
import { join } from 'node:path';
import { expect, test, vi } from 'vitest';
import { codec } from '../support/formats/frames.ts';
import { REPOSITORY, runSource } from '../support/gates/temp-package.ts';

test('damaged frames and conversations come to nothing but typed errors', async () => {
  const args = ['--frames', '30000', '--messages', '200', '--from', '1'];
  const { code, output } = await runSource(join(REPOSITORY, 'tools/fuzz/main.ts'), args);
  expect(output).toMatch(/^seeds 1 to \d+: \d+ frames in .+ a second; \d+ could be decoded/);
  expect(output).toMatch(/\d{2,} damaged frames reached a cluster, which committed [1-9]/);
  expect(output).toMatch(/\d{3} changed messages reached sites and observers; [1-9]/);
  expect(output).toMatch(/\d{3} changed requests reached a member over HTTP; [1-9]/);
  expect(code).toBe(0);
});

test('the fuzzer finds an error that is not typed, and says which frame it was', async () => {
  const { fuzzSeed } = await import('../../tools/fuzz/fuzz.ts');
  vi.spyOn(codec, 'decode').mockImplementation((bytes) => {
    if (bytes.length % 64 === 0) throw new RangeError('planted');
    return { boot: 1, incarnation: 1, frame: { type: 'digest-report', digests: [] } };
  });
  const tally = { tried: 0, read: 0 };
  expect(fuzzSeed(1, tally)).toMatch(/^a frame [\da-f]+: RangeError: planted$/);
  vi.restoreAllMocks();
  expect(fuzzSeed(1, tally)).toBeUndefined();
});

test('the fuzzer finds a request that reads outside the namespaces of its token', async () => {
  const { fuzzRequests } = await import('../../tools/fuzz/requests.ts');
  const { Authenticator } = await import('../../src/http/internal.ts');
  const unlimited = { name: 'shop', may: 'admin', namespaces: undefined };
  vi.spyOn(Authenticator.prototype, 'principalOf').mockReturnValue(unlimited);
  // Each new sample changes what a seed tries, so no single seed is sure to find it.
  const search = async () => {
    for (let seed = 1; seed <= 20; seed++) await fuzzRequests(seed, 300, { tried: 0, read: 0 });
  };
  await expect(search()).rejects.toThrow(/outside its namespace/);
  vi.restoreAllMocks();
});

test('the fuzzer finds a field from a peer that is used unchecked', async () => {
  const { fuzzSites } = await import('../../tools/fuzz/site-messages.ts');
  const { MessageCodec } = await import('../../src/sync/codec/message-codec.ts');
  const { decodeRequest } = MessageCodec.prototype;
  vi.spyOn(MessageCodec.prototype, 'decodeRequest').mockImplementation(function (...all) {
    try {
      return decodeRequest.apply(this, all);
    } catch {
      return { type: 'handshake', header: { site: 'us@1', checkpoint: null } };
    }
  });
  await expect(fuzzSites(1, 20, { tried: 0, read: 0 })).rejects.toThrow(/TypeError|Cannot read/);
  vi.restoreAllMocks();
});
