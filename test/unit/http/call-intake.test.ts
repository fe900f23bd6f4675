import { describe, expect, it } from 'vitest';
import { CallIntake } from '../../../src/http/calls/call-intake.ts';
import { macrotask } from '../../support/node/deferred.ts';

/** Each call is a letter, and takes `costMs`. */
function intakeWith(costMs: number) {
  let nowMs = 0;
  const soon: (() => void)[] = [];
  const intake = new CallIntake({ now: () => nowMs, soon: (callback) => void soon.push(callback) });
  const seen = { taken: '' };
  const take = (call: string) => {
    nowMs += costMs;
    seen.taken += call;
  };
  const request = (calls: string, waitMs = 1000) => intake.takeAll([...calls], waitMs, take);
  const nextTurn = async () => {
    for (const callback of soon.splice(0)) callback();
    await macrotask();
  };
  return { seen, request, nextTurn };
}

describe('the intake of calls', () => {
  it('takes quick calls before it returns', () => {
    const { request, seen } = intakeWith(1);
    void request('abcdef');
    expect(seen.taken).toBe('abcdef');
  });

  it('gives all requests together one time slice in each turn, and keeps their order', async () => {
    const { nextTurn, request, seen } = intakeWith(13);
    for (const calls of ['abc', 'd', 'e', 'fg']) void request(calls);
    await macrotask();
    expect(seen.taken).toBe('ab');
    await nextTurn();
    void request('h');
    expect(seen.taken).toBe('abcd');
    await nextTurn();
    await nextTurn();
    expect(seen.taken).toBe('abcdefgh');
  });

  it('leaves out the calls whose client has stopped waiting', async () => {
    const { nextTurn, request, seen } = intakeWith(25);
    const requests = [request('abcd', 30), request('e')];
    await nextTurn();
    await nextTurn();
    await Promise.all(requests);
    expect(seen.taken).toBe('abe');
  });
});
