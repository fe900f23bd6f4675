// The lines of the charts.
import { expect, test } from 'vitest';
import {
  type MemberSample,
  momentOf,
  packMoment,
  unpackMoment,
} from '../../../../src/inspector/messages.ts';
import { furthestBehind } from '../../../../src/inspector/page/cluster/timeline.ts';
import { follower, leader } from '../../../support/inspector/samples.ts';

/** As a page that is opened later gets them. */
const historyOf = (...samples: readonly MemberSample[]) =>
  samples.map((sample) => unpackMoment(packMoment(momentOf(sample))));

test('"Furthest behind" rises on the page of a leader alone while a follower is down', () => {
  const samples = [100, 120, 154].map((last, second) => {
    const peers = [
      { id: 'b', match: last, silentMs: 0 },
      { id: 'c', match: 100, silentMs: second * 1000 },
    ];
    return leader('c', { atMs: second * 1000, last, peers });
  });
  expect(furthestBehind([historyOf(...samples)]).map(([, value]) => value)).toEqual([0, 20, 54]);
});

test('"Furthest behind" has no line on the page of a follower alone', () => {
  const samples = [0, 1000].map((atMs) => follower('b', { atMs }));
  expect(furthestBehind([historyOf(...samples)])).toEqual([]);
});
