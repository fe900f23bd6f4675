// The stored form of a registration: JSON under the key `SERVICE/ID` in the namespace `services`.
//
// A node gets calls only if both it and the operator agree. The node's word is the field `own`, and
// the operator's is a key without a lease. Views of 0.8.0 know neither, so `state` and `weight`
// repeat the combined result.
import { OPERATOR_PREFIX, REGISTRY_NAMESPACE } from '../../kv/internal.ts';
import {
  checkOptions,
  isPlainObject,
  oneOf,
  type Rule,
  type Rules,
  wholeNumber,
} from '../../lib/check-arguments.ts';
import type { NodeInfo } from './node-info.ts';

/** The description with which a node registers. */
export interface NodeRegistration {
  /** The name of the service: up to 255 characters, without `/`. */
  readonly service: string;
  /** The name of this node. A restarted process should use the same one again. */
  readonly id: string;
  /** Where it can be reached, in whatever form its clients understand. */
  readonly address: string;
  /** Default `up`. With `starting` it gets no calls until `update({ state: 'up' })`. */
  readonly state?: NodeInfo['state'] | undefined;
  /** Its share of the calls, from 1 to 1000. Default 100. */
  readonly weight?: number | undefined;
  readonly zone?: string | undefined;
  readonly version?: string | undefined;
  readonly role?: string | undefined;
  /** Anything else that clients should know: up to 64 strings of 1,024 characters. */
  readonly metadata?: Readonly<Record<string, string>> | undefined;
}

/** The fields that can change while a node is registered. */
export type NodeChanges = Omit<Partial<NodeRegistration>, 'service' | 'id'>;

/** The value of the key. */
export interface NodeRecord {
  readonly address: string;
  readonly state: NodeInfo['state'];
  readonly weight: number;
  readonly zone?: string;
  readonly version?: string;
  readonly role?: string;
  readonly metadata?: Readonly<Record<string, string>>;
  /** A random id of the process, by which it recognises its own writes. */
  readonly process: string;
  readonly registeredAt?: number;
  /** Absent in the first version of the key, whose revision is the incarnation. */
  readonly incarnation?: number;
  /** What the node itself reports. A process of 0.8.0 leaves it out. */
  readonly own?: Pick<NodeInfo, 'state' | 'weight'>;
  /** `state` is `draining` because the operator's key says so. */
  readonly isDrained?: true;
}

/** The value of the operator's key. */
export interface Override {
  readonly drained?: boolean;
  readonly weight?: number;
}

export const NAMESPACE: string = REGISTRY_NAMESPACE;

const TEXT_255: Rule = {
  accepted: 'a string of 1 to 255 characters',
  accepts: (value) => typeof value === 'string' && value.length > 0 && value.length <= 255,
};
const NAME: Rule = {
  accepted: "a string of 1 to 255 characters, without '/'",
  accepts: (value) => TEXT_255.accepts(value) && !(value as string).includes('/'),
};
const ID: Rule = {
  accepted: `${TEXT_255.accepted} that does not begin with '${OPERATOR_PREFIX}'`,
  accepts: (value) => TEXT_255.accepts(value) && !(value as string).startsWith(OPERATOR_PREFIX),
};
const WEIGHT = wholeNumber(1, 1000);
const ADDRESS: Rule = {
  accepted: 'a string of 1 to 1024 characters',
  accepts: (value) => typeof value === 'string' && value.length > 0 && value.length <= 1024,
};
const METADATA: Rule = {
  accepted: 'an object of up to 64 strings, each of up to 1024 characters',
  accepts: (value) => {
    if (!isPlainObject(value)) return false;
    const texts = Object.values(value);
    const isShort = (text: unknown) => typeof text === 'string' && text.length <= 1024;
    return texts.length <= 64 && texts.every(isShort);
  },
};

const CHANGES: Rules = {
  address: ADDRESS,
  state: oneOf('starting', 'up', 'draining'),
  weight: WEIGHT,
  zone: TEXT_255,
  version: TEXT_255,
  role: TEXT_255,
  metadata: METADATA,
};
const REGISTRATION: Rules = { service: NAME, id: ID, ...CHANGES };
const NEEDED = ['service', 'id', 'address'] as const;

export function checkRegistration(node: NodeRegistration): void {
  checkOptions('register', node, REGISTRATION);
  for (const name of NEEDED) {
    if (node[name] === undefined) checkOptions('register', { [name]: null }, REGISTRATION);
  }
}

export function checkChanges(changes: NodeChanges): void {
  checkOptions('update', changes, CHANGES);
}

export function checkService(call: string, service: string): void {
  checkOptions(call, { service: service ?? null }, { service: NAME });
}

export function keyOf({ id, service }: { readonly service: string; readonly id: string }): string {
  return `${service}/${id}`;
}

/** Builds the record of a node. Undefined fields are omitted, as JSON cannot represent them. */
export function recordOf(
  node: NodeRegistration,
  identity: Pick<NodeRecord, 'process' | 'registeredAt'>,
): NodeRecord {
  const { id: _id, service: _service, ...rest } = node;
  const given = Object.entries(rest).filter(([, value]) => value !== undefined);
  const record = {
    state: 'up',
    weight: 100,
    ...Object.fromEntries(given),
    ...identity,
  } as NodeRecord;
  return { ...record, own: { state: record.state, weight: record.weight } };
}

/** The key of the node that an operator's key is about. Undefined for any other key. */
export function overriddenKeyOf(key: string): string | undefined {
  const at = key.indexOf('/') + 1;
  if (!key.startsWith(OPERATOR_PREFIX, at)) return undefined;
  return key.slice(0, at) + key.slice(at + OPERATOR_PREFIX.length);
}

/** Returns undefined for a value that is not an override. */
export function overrideOf(content: unknown): Override | undefined {
  if (!isPlainObject(content)) return undefined;
  const { drained = false, weight } = content as Override;
  if (typeof drained !== 'boolean' || (weight !== undefined && !WEIGHT.accepts(weight))) {
    return undefined;
  }
  return { ...(drained && { drained }), ...(weight !== undefined && { weight }) };
}

/** Until version 18 of the keys is active, an operator drains a node by editing its `state`. */
export function isDrainedByEdit({ isDrained, own, state }: NodeRecord): boolean {
  return state === 'draining' && isDrained !== true && (own?.state ?? state) !== state;
}

/** Sets `state` and `weight` to what follows from the node's word and the operator's. */
export function withOverride(record: NodeRecord, { drained, weight }: Override): NodeRecord {
  const { isDrained: _isDrained, ...rest } = record;
  const own = record.own ?? record;
  return {
    ...rest,
    state: drained || isDrainedByEdit(record) ? 'draining' : own.state,
    weight: weight ?? own.weight,
    ...(drained && { isDrained: true }),
  };
}

export interface Stored {
  readonly key: string;
  readonly revision: number;
  readonly content: NodeRecord | undefined;
}

/** Returns undefined for a value that is not a registration. */
export function nodeOf(
  { content, key, revision }: Stored,
  override: Override = {},
): NodeInfo | undefined {
  if (!isPlainObject(content)) return undefined;
  const { isDrained: _isDrained, own: _own, ...record } = withOverride(content, override);
  const { incarnation = revision, metadata = {}, process: _process, ...rest } = record;
  const at = key.indexOf('/');
  const node = { service: key.slice(0, at), id: key.slice(at + 1), incarnation, metadata, ...rest };
  const isSound = Object.entries(REGISTRATION).every(([name, { accepts }]) => {
    const value: unknown = Reflect.get(node, name);
    return accepts(value) || (value === undefined && !MUST_HAVE.has(name));
  });
  const hasNumbers = Number.isSafeInteger(incarnation) && Number.isFinite(rest.registeredAt ?? 0);
  return isSound && hasNumbers ? node : undefined;
}

const MUST_HAVE = new Set(['service', 'id', 'address', 'state', 'weight']);
