// Decides which value of a flag a subject gets. The hash is documented, and must never change:
// processes of different releases and languages have to choose the same subjects.
import {
  ErrorCode,
  type FlagValueType,
  type ResolutionDetails,
  StandardResolutionReasons,
} from '@openfeature/server-sdk';
import { isPlainObject } from '../lib/check-arguments.ts';
import type { Checksum } from '../lib/checksum.ts';
import { encodeUtf8 } from '../lib/encodings.ts';

export interface FlagRequest {
  readonly key: string;
  readonly type: FlagValueType;
  /** The targeting key, or an empty string. */
  readonly subject: string;
  readonly hash: Checksum;
}

export interface FlagFailure {
  readonly errorCode: ErrorCode;
  readonly errorMessage: string;
}

type FlagOutcome = Pick<ResolutionDetails<unknown>, 'reason' | 'value' | 'variant'> | FlagFailure;

interface Rollout {
  readonly value: unknown;
  readonly percent?: number;
  readonly only?: readonly string[];
}

const BUCKETS = 10_000;
const { DEFAULT, SPLIT, STATIC, TARGETING_MATCH } = StandardResolutionReasons;

export function evaluateFlag(stored: unknown, request: FlagRequest): FlagOutcome {
  const { key, type } = request;
  const outcome = choose(stored, request);
  if ('errorCode' in outcome) return outcome;
  const found = outcome.value === null ? 'null' : typeof outcome.value;
  if (found === type) return outcome;
  const errorMessage = `the flag '${key}' has the type ${found}, not ${type}`;
  return { errorCode: ErrorCode.TYPE_MISMATCH, errorMessage };
}

function choose(stored: unknown, { hash, key, subject, type }: FlagRequest): FlagOutcome {
  if (!isPlainObject(stored) || !('value' in stored)) return { value: stored, reason: STATIC };
  const { rollout, value } = stored;
  if (rollout === undefined) {
    // People end a release by deleting `rollout`. A misspelt `rollout` must not pass for that.
    const hasEnded = type !== 'object' && Object.keys(stored).length === 1;
    return { value: hasEnded ? value : stored, reason: STATIC };
  }
  const fault = faultOf(rollout);
  if (fault !== undefined) {
    return { errorCode: ErrorCode.PARSE_ERROR, errorMessage: `the rollout of '${key}' ${fault}` };
  }
  const { only = [], percent = 0, value: released } = rollout as Rollout;
  const inside = { value: released, variant: 'rollout' };
  const outside = { value, variant: 'default' };
  if (subject !== '' && only.includes(subject)) return { ...inside, reason: TARGETING_MATCH };
  if (percent === 0) return { ...outside, reason: DEFAULT };
  if (subject === '' && percent < 100) {
    const errorMessage = `the rollout of '${key}' needs a targetingKey in the evaluation context`;
    return { errorCode: ErrorCode.TARGETING_KEY_MISSING, errorMessage };
  }
  const bucket = Number(hash(encodeUtf8(`${key}/${subject}`), 0n) % BigInt(BUCKETS));
  return { ...(bucket < Math.round(percent * (BUCKETS / 100)) ? inside : outside), reason: SPLIT };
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
