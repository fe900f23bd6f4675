// The commands `devices add`, `devices list`, `devices update` and `devices remove`.

import { printable } from '../../errors.ts';
import type { Grant } from '../../lib/grants.ts';
import type { DeviceInfo, DeviceSecret } from '../../sync/index.ts';
import {
  type CliCommand,
  CommandUsageError,
  type Flags,
  type Invocation,
  table,
} from '../argument-parser/index.ts';
import { CONNECTION_FLAGS } from '../connection.ts';
import { requestDeletion, requestJson } from '../request.ts';

const RIGHTS = ['read', 'write'] as const;
const HEAD = ['DEVICE', 'READ', 'WRITE', 'SECRETS', 'HELD', 'LAST SYNC'];
const GRANT_FLAGS: Flags = {
  read: { value: 'LIST', help: 'the namespaces that it may only read, as in catalogue,prices' },
  write: { value: 'LIST', help: "the namespaces that it may read and write, as in 'south.*'" },
};
const SHOWN_ONCE = 'Give the device this secret as its peerSecret. The hub cannot show it again.';

export const addDevice: CliCommand = {
  takes: 'NAME',
  summary: 'adds a device to a hub, and prints its secret',
  flags: { ...GRANT_FLAGS, ...CONNECTION_FLAGS },
  async run(call) {
    const grants = grantsOf(call);
    if (grants.length === 0) throw new CommandUsageError('a device needs --read, --write or both');
    const added = await requestJson<DeviceSecret>(call, 'devices', { site: call.args[0], grants });
    return reportSecret(call, added, SHOWN_ONCE);
  },
};

export const listDevices: CliCommand = {
  takes: '',
  summary: 'lists the devices, with their grants and their last sync',
  flags: CONNECTION_FLAGS,
  async run(call) {
    const { devices } = await requestJson<{ devices: readonly DeviceInfo[] }>(call, 'devices');
    return call.report(devices, tableOfDevices(devices));
  },
};

export const updateDevice: CliCommand = {
  takes: 'NAME',
  summary: "replaces a device's grants, or rotates its secret",
  flags: {
    ...GRANT_FLAGS,
    'new-secret': { help: 'prints another secret; the earlier ones stay valid' },
    'retire-secrets': { help: 'makes all secrets invalid, except for the newest one' },
    ...CONNECTION_FLAGS,
  },
  notes: '--read and --write replace all grants: with only --read, the device may write nothing.',
  async run(call) {
    const [grants, path, name] = [grantsOf(call), pathOf(call), printable(call.args[0] ?? '')];
    const changes = [grants.length > 0, call.has('new-secret'), call.has('retire-secrets')];
    if (changes.filter(Boolean).length !== 1) {
      const choices = '--read and --write, or --new-secret, or --retire-secrets';
      throw new CommandUsageError(`give exactly one change: ${choices}`);
    }
    if (call.has('new-secret')) {
      const advice = `${SHOWN_ONCE}\nThe earlier secrets stay valid until --retire-secrets.`;
      return reportSecret(call, await requestJson(call, path, { newSecret: true }), advice);
    }
    if (call.has('retire-secrets')) {
      const answer = await requestJson(call, path, { retireSecrets: true });
      return call.report(answer, `only the newest secret of ${name} is valid now`);
    }
    const rights = RIGHTS.map((may) => `${may}: ${printable(namesIn(grants, may))}`).join('; ');
    const answer = await requestJson(call, path, { grants });
    return call.report(answer, `the grants of ${name} are now ${rights}`);
  },
};

export const removeDevice: CliCommand = {
  takes: 'NAME',
  summary: 'revokes a device; the keys that it has stay on its disk',
  flags: CONNECTION_FLAGS,
  async run(call) {
    const answer = await requestDeletion(call, pathOf(call));
    return call.report(answer, `${printable(call.args[0] ?? '')} is revoked`);
  },
};

export function tableOfDevices(devices: readonly DeviceInfo[]): string {
  return table([HEAD, ...devices.map(rowOf)]);
}

function pathOf({ args: [name = ''] }: Invocation): string {
  if (name === '') throw new CommandUsageError('the name of the device is empty');
  return `devices/${encodeURIComponent(name)}`;
}

function grantsOf(call: Invocation): readonly Grant[] {
  return RIGHTS.flatMap((may) => {
    const names = call.text(may)?.split(',');
    return names === undefined ? [] : { may, namespaces: names.map((name) => name.trim()) };
  });
}

/** Only the secret goes to stdout, so that it can be redirected into a file. */
async function reportSecret(
  call: Invocation,
  answer: DeviceSecret,
  advice: string,
): Promise<undefined> {
  await call.report(answer, printable(answer.secret));
  if (!call.has('json')) await call.terminal.complain(`${advice}\n`);
}

function rowOf({ grants, held, lastSyncedAt, secrets, site }: DeviceInfo): string[] {
  const synced = lastSyncedAt === 0 ? 'never' : new Date(lastSyncedAt).toISOString();
  return [site, ...RIGHTS.map((may) => namesIn(grants, may)), `${secrets}`, `${held}`, synced];
}

function namesIn(grants: readonly Grant[], right: Grant['may']): string {
  return grants.flatMap(({ may, namespaces }) => (may === right ? namespaces : [])).join() || '-';
}
