// The options that `importKeys` and `exportKeys` share.
import type { WaitOptions } from '../contracts/index.ts';
import { byteValues, KvClient, type KvList, type KvProposer } from '../kv/index.ts';
import {
  ANYTHING,
  checkArgument,
  checkOptions,
  guard,
  type Rules,
  TEXT,
  withMethods,
} from '../lib/check-arguments.ts';
import { withoutUndefined } from '../lib/without-undefined.ts';
import { FORMAT } from './formats/choose-format.ts';

/** The keys to import or export. `timeoutMs` applies to each read and each transaction. */
export interface ConfigKeys extends WaitOptions {
  /** `cluster.proposer`, or any other proposer whose members run a `KvMachine`. */
  readonly proposer: KvProposer;
  /** The namespace of the keys. */
  readonly namespace: string;
  /** Precedes each name in the file: an import adds it, and an export removes it. Default: none. */
  readonly prefix?: string;
}

const RULES: Rules = {
  proposer: ANYTHING,
  namespace: ANYTHING,
  prefix: guard(TEXT),
  file: TEXT,
  format: FORMAT,
  // The first read checks these two.
  signal: ANYTHING,
  timeoutMs: ANYTHING,
};

export function checkConfigOptions(call: string, options: ConfigKeys, more: Rules): void {
  checkOptions(call, options, { ...RULES, ...more });
  checkArgument(`${call}: proposer`, options?.proposer, withMethods('propose', 'read'));
  checkArgument(`${call}: namespace`, options.namespace, {
    accepted: "a name without '/'",
    accepts: (value) => typeof value === 'string' && /^[^/]+$/.test(value),
  });
}

/** Lists the keys as bytes, all at one revision. */
export function listStored(keys: ConfigKeys, revision?: number): KvList<Uint8Array> {
  const { namespace, prefix = '', proposer, signal, timeoutMs } = keys;
  const client = new KvClient({ proposer, namespace, codec: byteValues() });
  return client.list(prefix, withoutUndefined({ revision, signal, timeoutMs }));
}
