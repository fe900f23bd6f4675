// How a transaction converts the values of a namespace: as JSON, or as a client does.
import { isUint8Array } from 'node:util/types';
import { CoxswainError } from '../../../errors.ts';
import {
  decodeVersion,
  jsonValues,
  KvClient,
  type KvProposer,
  type ValueCodec,
} from '../../../kv/index.ts';
import { checkArgument, wrongArgument } from '../../../lib/check-arguments.ts';
import { invalidArgument } from '../../../lib/error-helpers.ts';
import type { Version } from '../../../versions/index.ts';
import { NAMESPACE } from '../../options/lists.ts';
import { SchemaClient } from '../schema-client.ts';
import type { MaybeAsync, ValueSchema } from '../value-schema.ts';

export interface KeyFormat {
  readonly namespace: string;
  readonly codec: ValueCodec<unknown>;
  readonly schema?: ValueSchema<unknown, unknown>;
  readonly by?: string | undefined;
}

const JSON_VALUES = jsonValues<unknown>();
const TARGET = { ...NAMESPACE, accepted: `${NAMESPACE.accepted}, or a client from cluster.keys` };

/** Throws ERR_INVALID_OPTION unless `target` is a namespace, or a client with this proposer. */
export function formatOf(call: string, target: unknown, proposer: KvProposer): KeyFormat {
  if (!(target instanceof KvClient)) {
    checkArgument(`${call}: namespace`, target, TARGET);
    return { namespace: target as string, codec: JSON_VALUES };
  }
  if (target.proposer !== proposer) {
    throw invalidArgument(
      `${call}: the client is from another cluster object than the transaction`,
    );
  }
  const { by, codec = JSON_VALUES, namespace } = KvClient.optionsOf(target);
  return { by, codec, namespace, ...(target instanceof SchemaClient && target.format) };
}

/** Returns bytes of its own, so that the caller may go on to change its value. */
export function encodeValue(
  { codec, namespace, schema }: KeyFormat,
  key: string,
  value: unknown,
): MaybeAsync<Uint8Array> {
  try {
    if (schema !== undefined) return schema.encode('tx.set', key, value, codec);
    const bytes: unknown = codec.encode(value);
    if (isUint8Array(bytes)) return Buffer.from(bytes);
    throw wrongArgument('the encoded value', bytes, 'bytes from the codec');
  } catch (error) {
    // A codec does not know which of several keys it has refused.
    if (!(error instanceof CoxswainError) || error.code !== 'ERR_INVALID_OPTION') throw error;
    throw invalidArgument(`tx.set ${namespace}/${key}: ${error.message}`, error);
  }
}

/** Each call returns a new value. Rejects with ERR_VERSION_RECORD. */
export async function decodeValue({ codec, schema }: KeyFormat, stored: Version): Promise<unknown> {
  const isShared = codec.returnsCopies !== true && stored.content !== undefined;
  const unshared = isShared ? { ...stored, content: Buffer.from(stored.content) } : stored;
  const decoded = decodeVersion(unshared, codec);
  if (schema === undefined) return decoded.content;
  const { content, error } = await schema.read(decoded);
  if (error !== undefined) throw error;
  return content;
}
