// This depends on where Node.js stores a context, which is not a public API.
import { AsyncLocalStorage } from 'node:async_hooks';
import { expect, test } from 'vitest';

test('the empty context is empty even if the library was imported inside a request', async () => {
  const storage = new AsyncLocalStorage();
  await storage.run('request', async () => {
    const { inEmptyContext } = await import('../../../src/host/async-context.ts');
    inEmptyContext(() => storage.enterWith('an earlier command'));
    expect(inEmptyContext(() => storage.getStore())).toBeUndefined();
    expect(storage.getStore()).toBe('request');
  });
});
