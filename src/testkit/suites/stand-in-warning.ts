// Tries the commands of a defined machine without `previous` on the state of the version before it,
// as a rolling release does. It only warns, since the machine may never meet that state.
import { HostMistakes, silentLogger } from '../../host/index.ts';
import { isLikelyBug } from '../../lib/error-helpers.ts';
import {
  type FunctionMachine,
  isFunctionMachine,
  type MachineReply,
  refusalIn,
} from '../../machines/defined/index.ts';
import { DrivenMachine, type Machine, type Samples } from './driven-machine.ts';

export async function warnOfWrongStandIn(
  make: () => Machine | PromiseLike<Machine>,
  samples: Samples,
): Promise<void> {
  const [early, late] = [await make(), await make()];
  if (!(isFunctionMachine(early) && isFunctionMachine(late))) return;
  const { previous, version } = early.code;
  if (version === 1 || previous !== undefined) return;
  const mistake = await findMistake(early, late, samples).catch((error: Error) => error.message);
  if (mistake === undefined) return;
  const message =
    `stateMachineSuite: on the state of version ${version - 1}, ${mistake}. In a rolling ` +
    'release, this build runs there until every member has it. Give defineMachine the earlier ' +
    'definition as previous, ' +
    "and test both with releaseSuite. If it is meant, write previous: 'self'";
  new HostMistakes(silentLogger).warn('stand-in', message);
}

async function findMistake(
  early: FunctionMachine,
  late: FunctionMachine,
  samples: Samples,
): Promise<string | undefined> {
  const before = new DrivenMachine(early as Machine, samples, 1, { version: early.version - 1 });
  const after = new DrivenMachine(late as Machine, samples, 1);
  const bugs: string[] = [];
  const threw = (kind: string, name: string, error: unknown) => {
    if (isLikelyBug(error)) bugs.push(`the ${kind} '${name}' throws ${String(error)}`);
  };
  let hasBug = false;
  early.runner = { name: 'it', fired() {}, threw };
  late.runner = {
    name: 'it',
    fired() {},
    threw: (_, __, error) => (hasBug ||= isLikelyBug(error)),
  };
  for (const command of samples.commands) {
    const reply = (await before.apply(command)) as MachineReply;
    // Later samples may build on a new command.
    if (refusalIn(reply)?.reason === 'version') break;
    await after.apply(command);
    if (bugs.length > 0) return hasBug ? undefined : bugs[0];
  }
  await before.migrate();
  if (early.digest() === late.digest()) return undefined;
  return 'its commands and then migrate give another state than migrate and then its commands';
}
