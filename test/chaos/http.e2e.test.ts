// Clients over HTTP, and members in real processes that are killed and cut off.
import { KvClient } from 'coxswain/kv';
import { describe, expect, it, onTestFinished, vi } from 'vitest';
import { Figures } from '../../tools/chaos/figures.ts';
import { NAMESPACE, tokenOf } from '../../tools/chaos/messages.ts';
import { Site } from '../../tools/chaos/site.ts';
import { ChaosRuns, TIMEOUT_MS } from '../support/chaos-runs.ts';
import { connected, proxy } from '../support/http/served.ts';

// Removes the members' directories after the test.
new ChaosRuns();
const range = (length: number) => Array.from({ length }, (_, at) => at);

describe('clients over HTTP, with real processes', { timeout: TIMEOUT_MS }, () => {
  it('apply 1,000 increments once each, despite lost answers and killed leaders', async () => {
    const figures = new Figures();
    const options = { members: 3, canary: undefined, families: [], figures };
    const site = await Site.open({ ...options, isHttp: true, hasNamespaces: false });
    onTestFinished(() => site.close());
    let answers = 0;
    const drops = () => ++answers % 3 === 0;
    const proxies = await Promise.all(site.urls.map((url) => proxy(() => url, drops)));
    const client = await connected({
      urls: proxies.map(({ url }) => url),
      token: tokenOf('app', site.secret),
      requestTimeoutMs: 120_000,
    });
    // Each write of a key increments its version.
    const keys = new KvClient({ proposer: client, namespace: NAMESPACE });
    const versions: number[] = [];
    const work = async () => {
      for (const _ of range(10)) {
        const count = versions.push((await keys.set('counter', 0)).version);
        if (count !== 250 && count !== 650) continue;
        await vi.waitFor(() => expect(site.leader).toBeDefined(), TIMEOUT_MS);
        site.members.find(({ id }) => id === site.leader)?.restartIn({});
      }
    };
    await Promise.all(range(100).map(work));
    expect((await keys.get('counter'))?.version).toBe(1000);
    expect(versions.sort((a, b) => a - b)).toEqual(range(1000).map((at) => at + 1));
    expect(figures.elections).toBeGreaterThanOrEqual(3);
    expect(site.findings).toEqual([]);
    await client.close();
  });
});
