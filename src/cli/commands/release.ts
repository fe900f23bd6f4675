// The commands for the steps of a release that cannot be undone: `activate` and `machine remove`.
import { CoxswainError, printable } from '../../errors.ts';
import { pause, systemClock } from '../../host/index.ts';
import type { NodeStatus, WaitingVersion } from '../../node/index.ts';
import type { CliCommand, Invocation } from '../argument-parser/index.ts';
import { CONNECTION_FLAGS, connectionOf } from '../connection.ts';
import { requestDeletion, requestJson } from '../request.ts';

export interface MemberStatus extends NodeStatus {
  readonly revision: number;
  readonly waitingVersions?: readonly WaitingVersion[];
}

type NamedVersion = Pick<WaitingVersion, 'machine' | 'version'>;

const LOOK_MS = 200;

export const activate: CliCommand = {
  takes: '',
  summary: 'activates the versions that --hold-versions holds; needs an admin',
  flags: CONNECTION_FLAGS,
  notes: 'Afterwards the release cannot be rolled back. coxswain status shows what waits.',
  async run(call) {
    const answer = await requestJson<{ versions: NamedVersion[] }>(call, 'activate', {});
    if (answer.versions.length === 0) return call.report(answer, 'no version is waiting');
    await untilActive(call);
    return call.report(
      answer,
      answer.versions.map((each) => `${nameOf(each)} is active`).join('\n'),
    );
  },
};

export const machineRemove: CliCommand = {
  takes: 'MACHINE',
  summary: 'drops the data of a machine that every member declares as null; needs an admin',
  flags: { discard: { help: 'also drops its pending timers and messages' }, ...CONNECTION_FLAGS },
  async run(call) {
    const [name = ''] = call.args;
    const path = `machine-data/${encodeURIComponent(name)}${call.has('discard') ? '?discard' : ''}`;
    const answer = (await requestDeletion(call, path)) as {
      readonly discarded: { readonly timers: number; readonly messages: number };
    };
    const { messages, timers } = answer.discarded;
    const lost =
      timers + messages > 0 ? ` (discarded timers: ${timers}, messages: ${messages})` : '';
    return call.report(answer, printable(`the machine '${name}' was removed${lost}`));
  },
};

export function describeWait(waiting: WaitingVersion): string {
  const causes = [...waiting.lacking, ...(waiting.isHeld ? ['coxswain activate'] : [])];
  return `${nameOf(waiting)}, for ${causes.join(', ') || 'its start'}`;
}

function nameOf({ machine, version }: NamedVersion): string {
  return `version ${version} of ${printable(machine)}`;
}

async function untilActive(call: Invocation): Promise<void> {
  const dueMs = systemClock.now() + connectionOf(call).requestTimeoutMs;
  for (;;) {
    const status = await requestJson<MemberStatus>(call, 'status');
    const [waiting] = status.waitingVersions ?? [];
    if (waiting === undefined && status.machineUpgrade === undefined) return;
    if (systemClock.now() >= dueMs) {
      const message =
        `${waiting ? nameOf(waiting) : 'the new version of the keys'} is not active yet. Follow ` +
        "it with coxswain status. If a migration has failed, the members' log output says why";
      throw new CoxswainError('ERR_TIMEOUT', message, { outcome: 'unknown' });
    }
    await pause(systemClock, LOOK_MS, undefined);
  }
}
