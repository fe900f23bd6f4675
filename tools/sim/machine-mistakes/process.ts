// What the judge and the callers need to know about one process.
import type { ClusterMember } from '../../../src/cluster/member/cluster-member.ts';
import type { OpenProcess } from '../swarm/story-run.ts';
import type { Release, ShopState } from './releases.ts';

export interface MemberProcess extends Pick<OpenProcess, 'cluster' | 'ended'> {
  readonly id: string;
  readonly release: Release;
  readonly member: ClusterMember;
  /** The errors in its log. */
  readonly errors: readonly string[];
}

export function stateOf(process: MemberProcess, name: 'shop'): ShopState | undefined;
export function stateOf(process: MemberProcess, name: 'ledger'): readonly number[] | undefined;
export function stateOf({ member }: MemberProcess, name: string): unknown {
  return member.machine.find(name)?.machine.state;
}
