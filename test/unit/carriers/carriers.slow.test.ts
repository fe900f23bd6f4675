// What every carrier has to do between two sites.
import { randomBytes } from 'node:crypto';
import { inspect } from 'node:util';
import { CoxswainError } from 'coxswain';
import { describe, expect, onTestFinished, test, vi } from 'vitest';
import { systemClock } from '../../../src/host/index.ts';
import { askUs } from '../../support/carriers/sites.ts';
import { openSite, WAYS } from '../../support/carriers/ways.ts';
import { PATIENTLY } from '../../support/open-cluster/members.ts';

const MIB = 1024 * 1024;

describe.each(Object.entries(WAYS))('%s', (_name, begin) => {
  test('carries requests and responses of up to 8 MiB, byte by byte', async () => {
    const way = begin();
    const { carrier } = await openSite(way, 'eu');
    const { address } = await openSite(way, 'us', async (_from, message) => message);
    for (const bytes of [1, 1024, 1025, 8171, 8172, 300_000, 8 * MIB]) {
      for (const content of [randomBytes(bytes), Buffer.alloc(bytes, 'abc')]) {
        const { signal } = new AbortController();
        const asked = carrier.ask('us', address, content, { signal, timeoutMs: 50_000 });
        expect(content.equals(await asked)).toBe(true);
      }
    }
  });

  test('gives each of many requests at once its own response', async () => {
    const way = begin();
    const [eu, us] = [await openSite(way, 'eu'), await openSite(way, 'us')];
    const messages = Array.from({ length: 50 }, (_, at) => `${at} `.repeat(at * 100 + 1));
    const answers = messages.map((message) => askUs(eu.carrier, us.address, message));
    for (const [at, answer] of (await Promise.all(answers)).entries()) {
      expect(JSON.parse(answer)).toEqual({ from: 'eu', message: messages[at] });
    }
  });

  test('tells sites with names outside ASCII apart', async () => {
    const way = begin();
    const { address } = await openSite(way, 'us');
    for (const site of ['köln', 'são-paulo']) {
      const { carrier } = await openSite(way, site);
      expect(JSON.parse(await askUs(carrier, address)).from).toBe(site);
    }
  });

  test.each([
    ['ERR_INVALID_OPTION', false, undefined],
    ['ERR_FRAME', false, undefined],
    ['ERR_CONDITION', false, undefined],
    ['ERR_COMMAND_TOO_LARGE', false, undefined],
    ['ERR_VERSION_UNSUPPORTED', false, undefined],
    ['ERR_PEER_REFUSED', false, undefined],
    ['ERR_QUEUE_FULL', true, 7000],
    ['ERR_NO_LEADER', true, 1000],
    ['ERR_DISK_FULL', true, undefined],
  ])('brings %s of the other site back as the same error', async (code, retryable, wait) => {
    const way = begin();
    const { carrier } = await openSite(way, 'eu');
    const message = 'why "it" failed: ü';
    const { address } = await openSite(way, 'us', async () => {
      throw new CoxswainError(code, message, { retryable, retryAfterMs: wait });
    });
    const error = await askUs(carrier, address).catch((reason) => reason);
    expect(error).toBeInstanceOf(CoxswainError);
    const { retryAfterMs } = error;
    const received = { code: error.code, message: error.message, retryable: error.retryable };
    expect({ ...received, retryAfterMs }).toEqual({
      code,
      message,
      retryable,
      retryAfterMs: wait,
    });
  });

  test('does not reveal internal errors to other sites', async () => {
    for (const failure of [
      new TypeError('in /home/me'),
      new CoxswainError('ERR_STORE_FAILED', 'in /home/me'),
    ]) {
      const way = begin();
      const { carrier } = await openSite(way, 'eu');
      const { address } = await openSite(way, 'us', () => Promise.reject(failure));
      const error = await askUs(carrier, address).catch((reason) => reason);
      expect(error.message).toMatch(/^the site failed to handle the request/);
      expect(inspect(error)).not.toContain('/home/me');
    }
  });

  test('refuses a request over the limit before it is sent, and a response over it', async () => {
    const way = begin();
    const { carrier } = await openSite(way, 'eu');
    let asked = 0;
    const { address } = await openSite(way, 'us', async () => {
      asked++;
      return Buffer.alloc(8 * MIB + 1);
    });
    const refusal = { code: 'ERR_COMMAND_TOO_LARGE' };
    await expect(askUs(carrier, address, Buffer.alloc(8 * MIB + 1))).rejects.toMatchObject(refusal);
    expect(asked).toBe(0);
    await expect(askUs(carrier, address)).rejects.toMatchObject(refusal);
    expect(asked).toBe(1);
  });

  test('ends a request at its timeout, and notifies the other site', async () => {
    const way = begin();
    const { carrier } = await openSite(way, 'eu');
    const signals: AbortSignal[] = [];
    const { address } = await openSite(way, 'us', (_from, _question, signal) => {
      signals.push(signal);
      return new Promise(() => undefined);
    });
    const late = { code: 'ERR_TIMEOUT', retryable: true };
    // The test fires the timer, because a real timeout could end the request before it arrives.
    const after = vi.spyOn(systemClock, 'after');
    onTestFinished(() => after.mockRestore());
    const timeoutMs = 123_456;
    const asked = askUs(carrier, address, 'x', { timeoutMs });
    await expect.poll(() => signals.map(({ aborted }) => aborted), PATIENTLY).toEqual([false]);
    const [, expire] = after.mock.calls.find(([ms]) => ms === timeoutMs) ?? expect.unreachable();
    expire();
    await expect(asked).rejects.toMatchObject(late);
    await expect.poll(() => signals.map(({ aborted }) => aborted), PATIENTLY).toEqual([true]);
    await expect(askUs(carrier, address, 'x', { timeoutMs: 2 ** 31 })).rejects.toThrow('timeoutMs');
  });

  test('ends a request when its caller aborts, and notifies the other site', async () => {
    const way = begin();
    const { carrier } = await openSite(way, 'eu');
    const caller = new AbortController();
    const signals: AbortSignal[] = [];
    const { address } = await openSite(way, 'us', (_from, _question, signal) => {
      signals.push(signal);
      caller.abort();
      return new Promise(() => undefined);
    });
    const { signal } = caller;
    const aborted = { code: 'ERR_ABORTED' };
    await expect(askUs(carrier, address, 'x', { signal })).rejects.toMatchObject(aborted);
    await expect.poll(() => signals.map((each) => each.aborted), PATIENTLY).toEqual([true]);
    await expect(askUs(carrier, address, 'x', { signal })).rejects.toMatchObject(aborted);
    expect(signals).toHaveLength(1);
  });

  test('fails at once for an address where nothing listens, and reaches it later', async () => {
    const way = begin();
    const { carrier } = await openSite(way, 'eu');
    const address = await way.nowhere();
    const loss = { code: 'ERR_TRANSPORT', retryable: true };
    for (let times = 0; times < 3; times++) {
      await expect(askUs(carrier, address)).rejects.toMatchObject(loss);
    }
  });

  test('ends pending requests in both directions when it is closed', async () => {
    const way = begin();
    const signals: AbortSignal[] = [];
    const wait = (_from: string, _question: Uint8Array, signal: AbortSignal) => {
      signals.push(signal);
      return new Promise<never>(() => undefined);
    };
    const [eu, us] = [await openSite(way, 'eu', wait), await openSite(way, 'us', wait)];
    const options = { signal: new AbortController().signal, timeoutMs: 50_000 };
    const asked = [
      askUs(eu.carrier, us.address),
      us.carrier.ask('eu', eu.address, Buffer.from('x'), options),
    ];
    const ended = asked.map((each) => each.catch(({ code, retryable }) => ({ code, retryable })));
    await expect.poll(() => signals, PATIENTLY).toHaveLength(2);
    await us.carrier.close();
    expect(await Promise.all(ended)).toEqual([
      { code: expect.stringMatching(/^ERR_(CLOSED|TRANSPORT)$/), retryable: true },
      { code: 'ERR_CLOSED', retryable: false },
    ]);
    await expect.poll(() => signals.map(({ aborted }) => aborted), PATIENTLY).toEqual([true, true]);
    await expect(us.carrier.ask('eu', eu.address, Buffer.from('x'), options)).rejects.toMatchObject(
      { code: 'ERR_CLOSED' },
    );
    await us.carrier.close();
  });

  test('is opened once, with the name of a site, and sends nothing before that', async () => {
    const way = begin();
    const { address } = await openSite(way, 'us');
    const { carrier } = await way.make('eu');
    await expect(askUs(carrier, address)).rejects.toMatchObject({ code: 'ERR_CLOSED' });
    await expect(carrier.open('eu@1', async () => Buffer.from(''))).rejects.toThrow("'eu@1'");
    await carrier.open('eu', async () => Buffer.from(''));
    await expect(carrier.open('eu', async () => Buffer.from(''))).rejects.toThrow('opened before');
    await carrier.close();
  });

  test('refuses an address that it cannot read, with what is accepted', async () => {
    const { carrier } = await openSite(begin(), 'eu');
    for (const address of ['', 'us', 'ftp://us.example.org']) {
      const refusal = { code: 'ERR_INVALID_OPTION', message: /^address is .*; accepted: / };
      const error = await askUs(carrier, address).catch((reason) => reason);
      expect(error.code).toBe(refusal.code);
      expect(error.message).toMatch(refusal.message);
    }
  });
});
