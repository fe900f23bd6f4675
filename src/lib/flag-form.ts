// Decides which form a stored flag has. The provider and `flagSchema` must agree on that.
import { isPlainObject } from './check-arguments.ts';

/** The part of a flag that describes a gradual release. */
export interface FlagRollout<T> {
  /** What the subjects inside the rollout get. */
  readonly value: T;
  /** The share of the subjects that is inside, from 0 to 100. Default 0. */
  readonly percent?: number;
  /** The subjects that are always inside. Default: none. */
  readonly only?: readonly string[];
}

export type FlagForm =
  | { readonly kind: 'plain' }
  /** People end a release by deleting `rollout`. An object may also just have this one field. */
  | { readonly kind: 'ended'; readonly value: unknown }
  | { readonly kind: 'rollout'; readonly value: unknown; readonly rollout: FlagRollout<unknown> }
  /** `fault` continues a sentence about the rollout. */
  | { readonly kind: 'malformed'; readonly fault: string };

export function formOf(stored: unknown): FlagForm {
  if (!isPlainObject(stored) || !('value' in stored)) return { kind: 'plain' };
  const { rollout, value } = stored;
  // A misspelt `rollout` must not pass for the end of a release.
  if (rollout === undefined)
    return Object.keys(stored).length === 1 ? { kind: 'ended', value } : { kind: 'plain' };
  const fault = faultOf(rollout);
  if (fault !== undefined) return { kind: 'malformed', fault };
  return { kind: 'rollout', value, rollout: rollout as FlagRollout<unknown> };
}

function faultOf(rollout: unknown): string | undefined {
  if (!isPlainObject(rollout)) return 'must be an object';
  const { only = [], percent = 0, value, ...others } = rollout;
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) return `has the field '${unknown}'; accepted: value, percent, only`;
  if (value === undefined) return 'needs a value';
  if (typeof percent !== 'number' || !(percent >= 0 && percent <= 100)) {
    return 'needs a number from 0 to 100 as its percent';
  }
  const isList = Array.isArray(only) && only.every((subject) => typeof subject === 'string');
  return isList ? undefined : 'needs a list of strings in its field only';
}
