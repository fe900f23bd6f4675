// Reads the logs of defined machines from 0.8.0 and earlier. Those logs hold commands instead of
// changes, and each command runs here exactly as it ran then: one that throws keeps its changes.
import type { ApplyContext } from '../contracts/index.ts';
import { CoxswainError } from '../errors.ts';
import {
  allCommandsOf,
  type CommandReader,
  callIn,
  causeOfEntry,
  deletedTooEarly,
  endCancellations,
  type FiredFunction,
  type FiredKind,
  inputOfCall,
  isDeleted,
  isExhaustion,
  isOutboxRequest,
  isPromised,
  lacksPending,
  MALFORMED,
  type MachineBase,
  type MachineCall,
  type MachineReply,
  nameOfCall,
  notActive,
  outdated,
  RETURNED,
  type StepFailure,
  serveOutbox,
  sinceOfCall,
  unwrap,
} from '../machines/index.ts';

/** Portions are numbers of timers, because a time limit would differ between members. */
const TIMERS_PER_TICK = 1000;
const TIMERS_PER_COMMAND = 4;

export const commandReader: CommandReader = { command, outbox, tick };

function command(
  machine: MachineBase,
  call: MachineCall,
  entry: ApplyContext,
  keepsMessages: boolean,
): MachineReply {
  const { effects, stateVersion } = machine;
  const name = nameOfCall(call);
  const since = sinceOfCall(call);
  if (since > stateVersion) return notActive(since, stateVersion);
  if (isDeleted(machine.newest, stateVersion)) throw deletedTooEarly('the log', stateVersion);
  const handler = machine.definition.commands.get(name);
  if (handler === undefined || handler.since > stateVersion) return lacks(machine, name, since);
  if (since < handler.since && handler.refusesEarlier) return outdated('changed', handler.since);
  fireTimers(machine, entry, TIMERS_PER_COMMAND);
  const { session } = entry;
  try {
    const context = effects.begin(name, entry, session);
    const isStored = session !== undefined && !keepsMessages;
    return machine.run('command', name, handler, inputOfCall(call), context, isStored);
  } finally {
    effects.end();
  }
}

/** Before the first message it changes nothing, as in releases that have no outbox. */
function outbox(machine: MachineBase, request: unknown, entry: ApplyContext): MachineReply {
  const store = machine.effects.messages;
  if (store.lastNumber === 0) return [RETURNED, undefined];
  if (!isOutboxRequest(request)) return MALFORMED;
  const parts = {
    store,
    entry,
    kinds: machine.definition.outbox,
    fire: (fired: FiredFunction) => fire(machine, 'message', fired, entry),
    lacks: (name: string) => lacksPending('message', name),
  };
  return [RETURNED, serveOutbox(parts, request)];
}

function tick(machine: MachineBase, entry: ApplyContext): void {
  endCancellations(machine.effects.messages, entry);
  fireTimers(machine, entry, TIMERS_PER_TICK);
}

function fireTimers(machine: MachineBase, entry: ApplyContext, most: number): void {
  const { timers } = machine.effects;
  for (let left = most; left > 0; left--) {
    const timer = timers.first;
    if (timer === undefined || timer.dueMs > entry.timeMs) return;
    const handler = machine.definition.timers.get(timer.name);
    if (handler === undefined) throw lacksPending('timer', timer.name);
    timers.delete(timer.id);
    const { cause = `timer ${timer.id} ${causeOfEntry(entry)}`, input, name } = timer;
    const fired = { name, run: handler.run, input: () => unwrap(input), wrapped: input, cause };
    fire(machine, 'timer', fired, entry);
  }
}

/** Runs a function that has no caller, so its error is logged. */
function fire(
  machine: MachineBase,
  kind: FiredKind,
  fired: FiredFunction,
  entry: ApplyContext,
): StepFailure | undefined {
  const { effects, runner } = machine;
  const { cause, input, name, run } = fired;
  let failure: StepFailure | undefined;
  try {
    const context = effects.begin(name, entry, undefined, cause);
    if (isPromised(callIn(runner, kind, name, run, machine.state, input(), context))) {
      const what = kind === 'timer' ? 'timers' : 'done and failed';
      failure = { error: new TypeError(`it returned a promise; ${what} must be synchronous`) };
    }
  } catch (error) {
    if (isExhaustion(error, fired.wrapped)) throw error;
    failure = { error };
  } finally {
    effects.end();
  }
  if (runner !== undefined) runner.fired(kind, name, entry.index, failure);
  else if (failure !== undefined) {
    machine.mistakes.tell(`a ${kind} threw, and is not retried`, failure.error, { [kind]: name });
  }
  return failure;
}

/** Throws unless a later definition has removed the command. */
function lacks(
  { definition, stateVersion }: MachineBase,
  name: string,
  since: number,
): MachineReply {
  const isEarlier = since < definition.version || allCommandsOf(definition).has(name);
  if (definition.version > 1 && isEarlier) return outdated('removed', definition.version);
  // Other members may know the command and run it, so no answer would be the same on all.
  const message =
    `the log has the command '${name}', which version ${stateVersion} lacks in this ` +
    'build; start this member with the build that sent it. A new command needs a new version ' +
    'and since, and an old one must not be removed';
  throw new CoxswainError('ERR_VERSION_UNSUPPORTED', message);
}
