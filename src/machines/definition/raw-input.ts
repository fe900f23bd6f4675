// Lets the build that runs a function parse its input.
//
// During a release, a caller and the leader may have different schemas. So the caller sends its
// input as it was given, with the paths of the fields that its own schema ignores. If the leader's
// schema ignores any other field, the leader refuses the call, since that field would be lost.
import { CoxswainError } from '../../errors.ts';
import { checkBySchema, isThenable, type StandardSchema } from '../../host/index.ts';
import {
  callOf,
  ignoredOfCall,
  inputOfCall,
  MALFORMED,
  type MachineCall,
  type MachineReply,
  nameOfCall,
  REFUSED,
  sinceOfCall,
  subjectOf,
  unwrap,
} from '../envelopes/envelopes.ts';
import { replyToError } from '../envelopes/machine-error.ts';
import { lostField } from './ignored-fields.ts';

export type ParsedCall = { readonly call: MachineCall } | { readonly refusal: MachineReply };

const RETRY = 'If a release is under way, retry when it is complete';

/** Returns the call with the output of this schema. A call without the mark is parsed already. */
export function parseRawCall(
  call: MachineCall,
  schema: StandardSchema | undefined,
  machine: string | undefined,
): ParsedCall {
  const ignored = ignoredOfCall(call);
  if (ignored === undefined || schema === undefined) return { call };
  const [name, wrapped] = [nameOfCall(call), inputOfCall(call)];
  try {
    const output = checkBySchema(schema, unwrap(wrapped), subjectOf(machine, name), 'input');
    if (isThenable(output)) {
      output.then(undefined, () => undefined);
      return otherBuild("has an asynchronous schema, and the caller's build does not");
    }
    const lost = lostField(schema, wrapped, output, ignored);
    if (lost !== undefined) return otherBuild(`does not know the field ${lost}`);
    return { call: callOf(name, sinceOfCall(call), output, machine) };
  } catch (error) {
    if (!(error instanceof CoxswainError)) return { refusal: MALFORMED };
    if (namesUnknownField(error.cause)) return otherBuild(`refuses a field: ${error.message}`);
    return { refusal: replyToError(error, false) };
  }
}

function otherBuild(what: string): ParsedCall {
  return { refusal: [REFUSED, 'unknown', `the build that runs this call ${what}. ${RETRY}`] };
}

/** Knows the issues of strict objects in zod, valibot and ArkType. */
function namesUnknownField(issues: unknown): boolean {
  const isUnknown = ({ code, expected }: Record<string, unknown>) =>
    code === 'unrecognized_keys' || expected === 'never' || expected === 'removed';
  return Array.isArray(issues) && issues.some((issue) => isUnknown(Object(issue)));
}
