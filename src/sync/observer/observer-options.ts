// The options of a SyncObserver, and their checks.
import type { Clock, Logger, SyncCarrier } from '../../contracts/index.ts';
import type { ValueCodec } from '../../kv/index.ts';
import {
  checkArgument,
  checkOptions,
  FUNCTION,
  guard,
  type Rule,
  type Rules,
  TEXT,
  wholeNumber,
  withMethods,
} from '../../lib/check-arguments.ts';
import { checkAddresses, MAX_LONG_POLL_MS } from '../connection/index.ts';

/** The options of a `SyncObserver`. */
export interface SyncObserverOptions<V> {
  /** The name of this observer. The source has a secret for it, and no peer of that name. */
  readonly name: string;
  /** The site whose keys are read, without its epoch. */
  readonly source: string;
  /** The addresses of the source's members. If one fails, the next one is tried. */
  readonly addresses: readonly string[];
  /** Carries requests to the source: an `HttpCarrier` that only this observer uses. */
  readonly carrier: SyncCarrier;
  /** One of the namespaces that the source replicates. */
  readonly namespace: string;
  /** Only keys that begin with one of these are read. Default: all. */
  readonly prefixes?: readonly string[];
  /**
   * The maximum long polling time, in ms, from 1000 to 25 000. It shrinks automatically behind a
   * proxy with a shorter idle timeout. Default 25 000.
   */
  readonly longPollMs?: number;
  /** How values are stored. Default `jsonValues()`. */
  readonly codec?: ValueCodec<V>;
  /** Default: the system clock. */
  readonly clock?: Clock;
  /** Default: warnings and errors go to stderr. */
  readonly logger?: Logger;
  /**
   * Returns random numbers from 0 to 1. Set it to make a test repeatable. Default: `Math.random`.
   */
  readonly random?: () => number;
}

const NAME: Rule = {
  accepted: "a name such as 'edge-1', without @ and spaces",
  accepts: (value) => typeof value === 'string' && /^[^@\s]{1,60}$/.test(value),
};

const ADDRESSES: Rule = {
  accepted: 'a list of addresses that is not empty',
  accepts: (value) => {
    const isList = Array.isArray(value) && value.length > 0;
    return isList && value.every((one) => typeof one === 'string' && one !== '');
  },
};

const PREFIXES: Rule = {
  accepted: 'a list of strings that is not empty',
  accepts: (value) => {
    const isList = Array.isArray(value) && value.length > 0;
    return isList && value.every((one) => typeof one === 'string');
  },
};

const REQUIRED: Rules = {
  name: NAME,
  source: NAME,
  addresses: ADDRESSES,
  carrier: withMethods('open', 'ask', 'close'),
  namespace: TEXT,
};

const OPTIONAL: Rules = {
  prefixes: guard(PREFIXES),
  longPollMs: wholeNumber(1000, MAX_LONG_POLL_MS),
  codec: withMethods('encode', 'decode'),
  clock: withMethods('now', 'after', 'wallMs'),
  logger: withMethods('info', 'warn'),
  random: FUNCTION,
};

/** Throws ERR_INVALID_OPTION. */
export function checkObserver(options: SyncObserverOptions<never>): void {
  checkOptions('SyncObserver', options, { ...REQUIRED, ...OPTIONAL });
  for (const [name, rule] of Object.entries(REQUIRED)) {
    checkArgument(`SyncObserver: ${name}`, Reflect.get(options, name), rule);
  }
  checkAddresses(options.carrier, options.source, options.addresses);
}
