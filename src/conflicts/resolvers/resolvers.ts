import { acceptSource } from './accept-source.ts';
import { acceptTarget } from './accept-target.ts';
import { chain } from './chain.ts';
import { custom } from './custom.ts';
import { defaultMerge } from './default-merge.ts';
import { keepBoth } from './keep-both.ts';
import { lastWriterWins } from './last-writer-wins.ts';
import { manual } from './manual.ts';
import { mergeNonNull } from './merge-non-null.ts';
import { perFieldLww } from './per-field-lww.ts';
import { route } from './route.ts';
import { siteWins } from './site-wins.ts';
import { threeWayJson } from './three-way-json.ts';

/** All resolvers of the library in one object. Each of them is exported on its own, too. */
export const resolvers: {
  readonly acceptSource: typeof acceptSource;
  readonly acceptTarget: typeof acceptTarget;
  readonly chain: typeof chain;
  readonly custom: typeof custom;
  readonly defaultMerge: typeof defaultMerge;
  readonly keepBoth: typeof keepBoth;
  readonly lastWriterWins: typeof lastWriterWins;
  readonly manual: typeof manual;
  /** Another name for `threeWayJson`. */
  readonly merge: typeof threeWayJson;
  readonly mergeNonNull: typeof mergeNonNull;
  readonly perFieldLww: typeof perFieldLww;
  readonly route: typeof route;
  readonly siteWins: typeof siteWins;
  readonly threeWayJson: typeof threeWayJson;
} = {
  acceptSource,
  acceptTarget,
  chain,
  custom,
  defaultMerge,
  keepBoth,
  lastWriterWins,
  manual,
  merge: threeWayJson,
  mergeNonNull,
  perFieldLww,
  route,
  siteWins,
  threeWayJson,
};
