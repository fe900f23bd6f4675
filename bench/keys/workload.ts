// The keys and values of the keys bench. `../peers/keys.go` has the same keys, in the same order.
import type { ProcessLoad } from '../processes/messages.ts';

export const NAMESPACE = 'app';

/** `fill` writes every key once, however long that takes. */
export type Operation = 'fill' | 'set' | 'conditional set' | 'get';

export interface KeysLoad extends ProcessLoad {
  readonly operation: Operation;
  readonly keys: number;
  /** The writes in each transaction of a fill. */
  readonly fillWrites: number;
  /** The approximate length of a value as JSON. */
  readonly valueBytes: ValueBytes;
}

export type ValueBytes = 100 | 2000;

/** A prime. Steps of this size visit every key once, so calls in flight never share a key. */
const STEP = 611_953;

const ROUTES = Array.from({ length: 16 }, (_, at) => ({
  path: `/api/v1/resource-${at}`,
  weight: at * 3,
  enabled: at % 2 === 0,
  upstream: `http://backend-${at}.internal:8080`,
  methods: ['GET', 'PUT'],
}));

/** The number of the key that the call with this serial number uses. */
export function keyNumber(call: number, keys: number): number {
  return ((call % keys) * STEP) % keys;
}

/** Keys are 3 to 65 bytes long, and one in a hundred is not ASCII. */
export function keyName(n: number): string {
  return n % 100 === 99 ? `städte/${n}/größe` : asciiKeyName(n);
}

/** NATS accepts only ASCII in keys. */
export function asciiKeyName(n: number): string {
  if (n % 4 === 0) return `u/${n}`;
  if (n % 4 === 1) return `service/${n}/address`;
  if (n % 4 === 2) return `tenants/tenant-${n % 97}/devices/${n}/configuration/current/settings`;
  return `sessions/${(n * 2_654_435_761) % 2 ** 32}-${n}`;
}

export function keyValue(id: number, bytes: ValueBytes): object {
  const [host, tags] = ['node-17.eu-west.internal', ['blue', 'canary']];
  if (bytes === 100) return { id, host, port: 8080, healthy: true, tags };
  return { id, host, port: 8080, healthy: true, tags, routes: ROUTES };
}
