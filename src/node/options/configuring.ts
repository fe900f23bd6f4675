// Changes options while a node runs. There is one object of options, which is changed in place:
// every part keeps a reference to it and reads a value when it needs it.
import { checkObject, invalidOption } from '../../host/index.ts';
import { checkKnown } from '../../lib/check-arguments.ts';
import { withoutUndefined } from '../../lib/without-undefined.ts';
import { checkLease } from './lease-options.ts';
import {
  type CheckedOptions,
  checkHeartbeat,
  checkLimits,
  checkMaxClockOffset,
  checkMinFree,
  checkRequestTimeout,
  checkSessions,
  checkStall,
  checkVerifyEvery,
  knownOptions,
  type Limits,
  type RaftNodeOptions,
} from './options.ts';
import {
  checkMaxParts,
  checkSnapshotSettings,
  snapshotDefaults,
  withOwnWindow,
} from './snapshot-settings.ts';

/**
 * Options that `configure` can change, with the same meaning as in `open`.
 *
 * @category Options
 */
export interface OptionChanges
  extends Pick<
    RaftNodeOptions<never, never>,
    | 'heartbeatMs'
    | 'requestTimeoutMs'
    | 'sessions'
    | 'snapshot'
    | 'stall'
    | 'lease'
    | 'maxClockOffsetMs'
    | 'verifyEveryEntries'
    | 'minFreeBytes'
  > {
  /** `maxCommandBytes` cannot change, because it must be the same on every member. */
  readonly limits?: Partial<Omit<Limits, 'maxCommandBytes'>>;
}

type Checked = CheckedOptions<never, never, never, never>;
type Tunable = Pick<Checked, keyof OptionChanges>;
type CurrentOptions = Tunable & Pick<Checked, 'electionMinMs'> & OptionBounds;

/** The parts of a node that limit what its options may be. */
interface OptionBounds {
  readonly stateMachine: Pick<Checked['stateMachine'], 'changesSince'>;
  readonly transport: Pick<Checked['transport'], 'supports'>;
}

type GivenChanges = { readonly [Name in keyof OptionChanges]-?: NonNullable<OptionChanges[Name]> };

type Checks = {
  readonly [Name in keyof GivenChanges]: (
    given: GivenChanges[Name],
    current: CurrentOptions,
  ) => Tunable[Name];
};

/** Gives the new value of each option, from the change and the current options. */
const checks: Checks = {
  heartbeatMs: (given, { electionMinMs }) => checkHeartbeat(given, electionMinMs),
  requestTimeoutMs: checkRequestTimeout,
  limits: (given, { limits, transport }) => {
    checkObject('limits', given);
    const known = Object.keys(limits).filter((name) => name !== 'maxCommandBytes');
    checkKnown('limits.', given, known);
    return checkLimits({ ...limits, ...withoutUndefined(given) }, transport.supports.maxFrameBytes);
  },
  sessions: (given, { sessions }) => {
    checkObject('sessions', given);
    return checkSessions({ ...sessions, ...withoutUndefined(given) });
  },
  snapshot: (given, { snapshot, stateMachine, transport }) => {
    checkObject('snapshot', given);
    const { maxFrameBytes } = transport.supports;
    // An explicit undefined removes the limit.
    const unlimited = 'maxBytesPerSec' in given ? { maxBytesPerSec: given.maxBytesPerSec } : {};
    // As in `open`, `keepEntries` replaces the default of `keepBytes`.
    const isDefault = snapshot.keepBytes === snapshotDefaults(stateMachine).keepBytes;
    const exact = isDefault && given.keepEntries !== undefined ? { keepBytes: 0 } : {};
    const wanted = withOwnWindow(
      { ...snapshot, ...exact, ...withoutUndefined(given), ...unlimited },
      given,
    );
    return checkMaxParts(checkSnapshotSettings(wanted, maxFrameBytes), stateMachine);
  },
  stall: (given, { electionMinMs, stall }) => {
    checkObject('stall', given);
    return checkStall({ ...stall, ...withoutUndefined(given) }, electionMinMs);
  },
  lease: (given, { electionMinMs, lease }) => {
    checkObject('lease', given);
    return checkLease({ ...lease, ...withoutUndefined(given) }, electionMinMs);
  },
  maxClockOffsetMs: checkMaxClockOffset,
  verifyEveryEntries: checkVerifyEvery,
  minFreeBytes: checkMinFree,
};

/** Makes all changes, or throws ERR_INVALID_OPTION and makes none. */
export function changeOptions(current: CurrentOptions, changes: OptionChanges): void {
  checkObject('configure', changes);
  const names = Object.keys(checks) as (keyof OptionChanges)[];
  for (const name of Object.keys(changes)) {
    if (!knownOptions.includes(name) || names.some((each) => each === name)) continue;
    const accepted = 'what the node was opened with: close it and open it anew to change that';
    throw invalidOption(name, Reflect.get(changes, name), accepted);
  }
  checkKnown('', changes, names);
  const checked = names.map((name) => checkOne(name, current, changes));
  for (const change of checked) change?.();
  if (changes.heartbeatMs !== undefined)
    Object.assign(current, { idleHeartbeatMs: changes.heartbeatMs });
}

/** Checks one option, and returns a function that changes it. */
function checkOne<Name extends keyof GivenChanges>(
  name: Name,
  current: CurrentOptions,
  changes: OptionChanges,
): (() => void) | undefined {
  const given = changes[name] as GivenChanges[Name] | undefined;
  if (given === undefined) return undefined;
  const value = checks[name](given, current);
  const held = current[name];
  if (typeof held === 'object') return () => void Object.assign(held, value);
  return () => void Object.assign(current, { [name]: value });
}
