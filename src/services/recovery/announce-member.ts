// Lists a member of a cluster in the registry, with its role.
import { CoxswainError } from '../../errors.ts';
import { checkArgument, withMethods } from '../../lib/check-arguments.ts';
import { invalidArgument } from '../../lib/error-helpers.ts';
import type { RaftNode } from '../../node/index.ts';
import type { NodeRegistration } from '../registry/node-record.ts';
import type { Registration } from '../registry/registration.ts';
import type { ServiceRegistry } from '../registry/service-registry.ts';

/** The part of a `RaftNode` that reports its role. */
export type AnnouncedNode = Pick<
  RaftNode<unknown, unknown>,
  'id' | 'members' | 'off' | 'on' | 'status'
>;

/** The registration of a member, apart from its role. */
export interface MemberDetails extends Omit<Partial<NodeRegistration>, 'id' | 'role'> {
  /** Default `members`. */
  readonly service?: string;
  /** The address for clients. Default: the member's address in the cluster. */
  readonly address?: string;
}

/**
 * Registers a cluster member in the registry, so that clients can discover it. Its `role` is
 * `leader`, `follower` or `learner`. The member writes the role whenever it changes, so it can be
 * briefly stale. To be sure of the leader, query the cluster.
 *
 * Returns the registration. Call its `deregister` before you close the node. Rejects like
 * `ServiceRegistry.register`, and with ERR_INVALID_OPTION if no address is known.
 */
export async function announceMember(
  node: AnnouncedNode,
  registry: Pick<ServiceRegistry, 'register'>,
  details: MemberDetails = {},
): Promise<Registration> {
  checkArgument('announceMember: node', node, withMethods('members', 'off', 'on', 'status'));
  checkArgument('announceMember: registry', registry, withMethods('register'));
  const { address = addressOf(node), service = 'members', ...rest } = details;
  let role = roleOf(node);
  const { id } = node;
  const registration = await registry.register({ ...rest, service, id, address, role });
  const look = () => {
    const now = roleOf(node);
    if (now === role) return;
    role = now;
    // A change that cannot be written now is retried until the registration ends.
    registration.update({ role }).catch((error: unknown) => {
      if (error instanceof CoxswainError && error.code === 'ERR_CLOSED') leave();
    });
  };
  const leave = () => {
    node.off('role', look);
    node.off('members', look);
    node.off('closed', close);
  };
  const close = () => {
    leave();
    void registration.deregister();
  };
  node.on('role', look);
  node.on('members', look);
  node.on('closed', close);
  look();
  return registration;
}

function roleOf(node: AnnouncedNode): string {
  const { learners, role } = node.status();
  if (role === 'leader') return role;
  return learners.includes(node.id) ? 'learner' : 'follower';
}

function addressOf(node: AnnouncedNode): string {
  const { learners, voters } = node.members().effective;
  const self = [...voters, ...learners].find(({ id }) => id === node.id);
  if (self !== undefined) return self.address;
  const message = `announceMember: '${node.id}' is not a member yet: pass its address`;
  throw invalidArgument(message);
}
