// The commands that show and change the cluster itself: status, locks and members.

import type { Membership } from '../../contracts/index.ts';
import { printable } from '../../errors.ts';
import type { LockState } from '../../kv/index.ts';
import type { NodeStatus } from '../../node/index.ts';
import type { CliCommand, Invocation } from '../argument-parser/index.ts';
import { table } from '../argument-parser/index.ts';
import { CONNECTION_FLAGS } from '../connection.ts';
import { NO_LEADER_ADVICE, requestJson, requestLeaderView } from '../request.ts';
import { describeWait, type MemberStatus } from './release.ts';

type NamedLock = LockState & { readonly name: string };
type MembersAnswer = Membership & { readonly leader?: string };

interface LockPage {
  readonly locks: readonly NamedLock[];
  readonly more: boolean;
}

export const status: CliCommand = {
  takes: '',
  summary: 'shows the role, the leader and the progress of a member',
  flags: CONNECTION_FLAGS,
  async run(call) {
    const found = await requestJson<MemberStatus>(call, 'status');
    const { cluster, commit, id, leader = '(none)', revision, role, term } = found;
    const shown = { member: id, cluster, role, leader, term, commit, revision };
    const waiting = (found.waitingVersions ?? []).map((each) => ['waiting', describeWait(each)]);
    return call.report(found, table([...Object.entries(shown), ...waiting]));
  },
};

export const locks: CliCommand = {
  takes: '',
  summary: 'lists the locks in use, with their holders and waiters',
  flags: CONNECTION_FLAGS,
  async run(call) {
    const all: NamedLock[] = [];
    for (let more = true; more;) {
      const after = encodeURIComponent(all.at(-1)?.name ?? '');
      const page = await requestJson<LockPage>(call, after ? `locks?after=${after}` : 'locks');
      all.push(...page.locks);
      more = page.more;
    }
    const rows = all.flatMap(({ holders, name, waiting }) => {
      if (holders.length === 0) return [[name, '', waiting, '']];
      return holders.map(({ about = '', token }) => [name, token, waiting, about]);
    });
    return call.report(all, table([['LOCK', 'TOKEN', 'WAITING', 'HOLDER'], ...rows]));
  },
};

async function changeMembers(call: Invocation, change: object): Promise<undefined> {
  return reportMembers(call, await requestJson(call, 'members', change));
}

async function reportMembers(call: Invocation, membership: MembersAnswer): Promise<undefined> {
  const { learners, voters } = membership.effective;
  const rows = Object.entries({ voter: voters, learner: learners }).flatMap(([role, all]) => {
    return all.map(({ address, id }) => [id, address, id === membership.leader ? 'leader' : role]);
  });
  return call.report(membership, table([['ID', 'ADDRESS', 'ROLE'], ...rows]));
}

/** A member that is cut off may list an earlier leader, or earlier members. */
function agrees({ effective, leader }: MembersAnswer, status: NodeStatus): boolean {
  const isSame = (role: 'voters' | 'learners') =>
    effective[role].length === status[role].length &&
    effective[role].every(({ id }) => status[role].includes(id));
  return leader === status.leader && isSame('voters') && isSame('learners');
}

/** Only the leader hears from every member. */
function livenessNotes({ electionTimeoutMs, followers, id, leader }: NodeStatus): string[] {
  if (leader === undefined) {
    return [`${id} knows no leader; its log output says why. ${NO_LEADER_ADVICE}`];
  }
  if (leader !== id) return [`to see which members are down, ask the leader ${leader} with --url`];
  return followers
    .filter(({ silentMs }) => silentMs > electionTimeoutMs[0])
    .map(
      (one) => `the leader has not heard from ${one.id} for ${Math.ceil(one.silentMs / 1000)} s`,
    );
}

export const members: CliCommand = {
  takes: '',
  summary: 'lists the members; the leader also says which are down',
  flags: CONNECTION_FLAGS,
  async run(call) {
    const first = await requestJson<MembersAnswer>(call, 'members');
    const view = await requestLeaderView<NodeStatus>(
      call,
      'status',
      (one) => one.leader === one.id,
    );
    const isCurrent = (list: MembersAnswer) => view?.leader === undefined || agrees(list, view);
    const later = isCurrent(first) ? first : await requestLeaderView(call, 'members', isCurrent);
    await reportMembers(call, later ?? first);
    if (call.has('json')) return undefined;
    // Scripts read the table, so the notes go to standard error.
    for (const note of livenessNotes(view ?? (await requestJson(call, 'status')))) {
      await call.terminal.complain(`${printable(note)}\n`);
    }
    return undefined;
  },
};

export const addMember: CliCommand = {
  takes: 'ID HOST:PORT',
  summary: 'adds a running member, which votes once it has caught up',
  flags: CONNECTION_FLAGS,
  run: (call) => changeMembers(call, { add: [{ id: call.args[0], address: call.args[1] }] }),
};

export const removeMember: CliCommand = {
  takes: 'ID',
  summary: 'removes a member',
  flags: {
    force: { help: 'removes it even if no live majority, or no sound state, would remain' },
    ...CONNECTION_FLAGS,
  },
  run: (call) => changeMembers(call, { remove: call.args, force: call.has('force') }),
};

export const transfer: CliCommand = {
  takes: '[ID]',
  summary: 'transfers leadership, to this member or to any other voter',
  flags: CONNECTION_FLAGS,
  async run(call) {
    const found = await requestJson<{ leader: string }>(call, 'leader', { to: call.args[0] });
    return call.report(found, `${printable(found.leader)} is the leader`);
  },
};
