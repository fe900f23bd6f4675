// The commands `peers` and `peers resume`.

import { CoxswainError, printable } from '../../errors.ts';
import { isPattern } from '../../lib/grants.ts';
import { shellWord } from '../../lib/shell-word.ts';
import type {
  ConfirmedRestore,
  DeviceInfo,
  RestoreCause,
  SyncPeerStatus,
} from '../../sync/index.ts';
import { type CliCommand, table } from '../argument-parser/index.ts';
import { CONNECTION_FLAGS } from '../connection.ts';
import { requestFromEach, requestJson } from '../request.ts';
import { tableOfDevices } from './devices.ts';

interface PeerList {
  readonly isLeader: boolean;
  readonly pendingRestore?: RestoreCause;
  readonly peers: readonly SyncPeerStatus[];
  readonly devices: readonly DeviceInfo[];
  /** During the wait: the namespaces in which writes may come back. */
  readonly namespaces?: readonly string[];
}

const HEAD = ['PEER', 'KIND', 'STATE', 'UNSENT', 'HEARD'];
const WAITS = 'This site was restored, and does not sync. See: npx coxswain peers resume';
const UNHEARD =
  'A member hears only the peers that call it, and the leader also those with an address. If a ' +
  'running peer is not heard yet, give --url the member that it calls, or all members.';
const RETURN =
  'The peers will send back the writes that the restore has discarded, deletions included.';
const NEW_NAMESPACES =
  'Do the same for each namespace that the devices bring back. See: npx coxswain namespaces';

export const peers: CliCommand = {
  takes: '',
  summary: 'shows the state of sync with each peer and device, and what it waits for',
  flags: CONNECTION_FLAGS,
  async run(call) {
    const first = await requestJson<PeerList>(call, 'peers');
    const list = combine([first, ...(await requestFromEach<PeerList>(call, 'peers'))]);
    const lines = [table([HEAD, ...list.peers.map(rowOf)]), ...reasonsIn(list.peers)];
    if (list.pendingRestore !== undefined) lines.push(WAITS);
    else if (list.peers.some(({ heardAt }) => heardAt === 0)) lines.push(UNHEARD);
    return call.report(list, lines.join('\n'));
  },
};

export const resumePeers: CliCommand = {
  takes: '',
  summary: 'lets a restored site sync again; without --yes, it only shows what would happen',
  flags: { yes: { help: 'ends the wait' }, ...CONNECTION_FLAGS },
  async run(call) {
    const list = await requestJson<PeerList>(call, 'peers');
    const { devices, namespaces = [], pendingRestore } = list;
    if (pendingRestore === undefined) {
      const message = 'this site does not wait after a restore, so there is nothing to resume';
      throw new CoxswainError('ERR_CONDITION', message, { outcome: 'not-applied' });
    }
    const sites = list.peers.filter(({ site }) => !devices.some((each) => each.site === site));
    const lines = [
      ...(devices.length > 0 ? ['These devices get access:', tableOfDevices(devices)] : []),
      ...(sites.length > 0
        ? [`Peers: ${printable(sites.map(({ site }) => site).join(', '))}`]
        : []),
      RETURN,
    ];
    if (!call.has('yes')) {
      if (devices.length > 0)
        lines.push('First repeat each later revocation, and each change of a grant or a secret.');
      lines.push(
        ...rollbackLines(list, 'N'),
        'Nothing was changed. To resume, and to learn N, add --yes.',
      );
      return call.report({ ...list, isResumed: false }, lines.join('\n'));
    }
    const body = { confirmRestore: true };
    const { revision } = await requestJson<ConfirmedRestore>(call, 'peers', body);
    lines.push('This site syncs again.', ...rollbackLines(list, `${revision}`));
    return call.report({ devices, namespaces, revision, isResumed: true }, lines.join('\n'));
  },
};

/** Takes the leader's list, and for each device the status of the member that has heard it last. */
function combine(lists: readonly [PeerList, ...PeerList[]]): PeerList {
  const list = lists.findLast(({ isLeader }) => isLeader) ?? lists[0];
  const latest = new Map(list.peers.map((peer) => [peer.site, peer]));
  for (const peer of lists.flatMap(({ peers }) => peers.filter(({ isDevice }) => isDevice))) {
    if (peer.heardAt > (latest.get(peer.site)?.heardAt ?? Infinity)) latest.set(peer.site, peer);
  }
  return { ...list, peers: [...latest.values()] };
}

function rowOf({ heardAt, isDevice, isLost, site, state, unsent }: SyncPeerStatus): string[] {
  const heard = heardAt === 0 ? 'not yet' : new Date(heardAt).toISOString();
  const shown = isLost ? `${state}, lost` : state;
  return [site, isDevice ? 'device' : 'site', shown, `${unsent ?? '-'}`, heard];
}

/** A thousand devices may wait for the same reason. */
function reasonsIn(all: readonly SyncPeerStatus[]): readonly string[] {
  const sites = new Map<string, string[]>();
  for (const { reason, site } of all) {
    if (reason === undefined) continue;
    if (!sites.has(reason)) sites.set(reason, []);
    sites.get(reason)?.push(site);
  }
  return Array.from(sites, ([reason, names]) => {
    const who = names.length > 3 ? `${names.length} peers` : names.join(', ');
    return printable(`${who}: ${reason}`);
  });
}

function rollbackLines(
  { devices, namespaces = [] }: PeerList,
  revision: string,
): readonly string[] {
  const patterns = devices
    .flatMap(({ grants }) => grants.filter(({ may }) => may === 'write'))
    .flatMap((grant) => grant.namespaces.filter(isPattern));
  if (namespaces.length + patterns.length === 0) return [];
  return [
    'If the restore was meant to undo those writes, wait until `npx coxswain peers` shows each',
    'peer as current. Then bring all sites back to the restored state. That undoes new writes too:',
    ...namespaces.map(
      (each) => `  npx coxswain rollback ${printable(shellWord(each))} --revision ${revision}`,
    ),
    ...(patterns.length > 0 ? [NEW_NAMESPACES] : []),
  ];
}
