// The membership as hosts see it: the core's configurations, with the address of each member.
import type { Membership } from '../../contracts/index.ts';
import { nameMembers } from '../../formats/index.ts';
import type { RaftState } from '../../raft/index.ts';
import type { Roster } from '../peers/roster.ts';

export function membershipOf({ config, configs }: RaftState, roster: Roster): Membership {
  const committed = configs[0] ?? { index: 0, config };
  const active = configs.at(-1) ?? committed;
  const effective = nameMembers(active, roster.membersAt(active.index));
  return {
    effective,
    committed:
      active === committed ? effective : nameMembers(committed, roster.membersAt(committed.index)),
    version: active.index,
  };
}
