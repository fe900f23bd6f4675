// The stored form of a registration: JSON under the key `SERVICE/ID` in the namespace `services`.
import { REGISTRY_NAMESPACE } from '../../kv/internal.ts';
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
  /** Anything else that clients should know: up to 64 strings. */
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
  weight: wholeNumber(1, 1000),
  zone: TEXT_255,
  version: TEXT_255,
  role: TEXT_255,
  metadata: METADATA,
};
const REGISTRATION: Rules = { service: NAME, id: TEXT_255, ...CHANGES };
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
  own: Pick<NodeRecord, 'process' | 'registeredAt'>,
): NodeRecord {
  const { id: _id, service: _service, ...rest } = node;
  const given = Object.entries(rest).filter(([, value]) => value !== undefined);
  return { state: 'up', weight: 100, ...Object.fromEntries(given), ...own } as NodeRecord;
}

interface Stored {
  readonly key: string;
  readonly revision: number;
  readonly content: NodeRecord | undefined;
}

/** Returns undefined for a value that is not a registration. */
export function nodeOf({ content, key, revision }: Stored): NodeInfo | undefined {
  if (!isPlainObject(content)) return undefined;
  const { incarnation = revision, metadata = {}, process: _process, ...rest } = content;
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
