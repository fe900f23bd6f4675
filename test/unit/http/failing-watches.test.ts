// An error takes far longer to create than a watch takes to check, so an answer holds only some.
import { KvClient } from 'coxswain/kv';
import { expect, test } from 'vitest';
import { FAILED, MAX_POLL_ITEMS, POLL } from '../../../src/http/protocol/index.ts';
import { OWN_TOKEN } from '../../support/http/own-token.ts';
import { connected, sendCalls, served } from '../../support/http/served.ts';

async function compacted() {
  const { leader, url } = await served();
  const keys = new KvClient({ proposer: leader, namespace: 'app' });
  for (const value of [1, 2]) await keys.set('k', value);
  await leader.propose({ type: 'compact', revision: 2 });
  return url;
}

test('one answer fails a part of the longest poll, and moves no other watch', async () => {
  const watches = Array.from({ length: MAX_POLL_ITEMS }, (_, at) => [`app/${at}`, false, 1]);
  const [[, [replies]]] = await sendCalls(await compacted(), [[POLL, 0, ['id', watches, []]]]);
  const left = replies.filter(([outcome]) => outcome !== FAILED).map(([, news]) => news);
  expect(left).toEqual(Array(MAX_POLL_ITEMS - 1024).fill([1, []]));
});

test('each watch of a client gets its error', async () => {
  const client = await connected({ urls: [await compacted()], token: OWN_TOKEN });
  const keys = new KvClient({ proposer: client, machine: client.feed, namespace: 'app' });
  const codes = Array.from({ length: 2500 }, (_, at) => {
    const next = keys.watch({ key: `${at}` }, { after: 1 }).next();
    return next.catch(({ code }) => code);
  });
  expect(new Set(await Promise.all(codes))).toEqual(new Set(['ERR_COMPACTED']));
});
