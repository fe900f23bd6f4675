// Does what the documentation tells an operator to do with a member that refuses its disk: removes
// it from the cluster, and adds it again with an empty disk.

import type { Cluster } from './cluster.ts';
import type { Member, Node } from './member.ts';

const PATIENCE_MS = 5000;

export class Operator {
  readonly #cluster: Cluster;

  constructor(cluster: Cluster) {
    this.#cluster = cluster;
  }

  async replace(member: Member): Promise<void> {
    member.isReplaced = true;
    member.isGivenUp = true;
    this.#cluster.say('replaced', member.id);
    const { id } = member;
    await this.#insist(
      (leader) => leader.removeMember(id, { timeoutMs: PATIENCE_MS }),
      (leader) => !isMember(leader, id),
    );
    member.replaceDisk();
    void member.start();
    const add = [{ id, address: id }];
    await this.#insist(
      (leader) => leader.changeMembers({ add }, { timeoutMs: PATIENCE_MS }),
      (leader) => isMember(leader, id),
    );
    member.isHurt = false;
    member.isReplaced = false;
    this.#cluster.say('added', id);
  }

  /** Asks the leader again and again until the change is made. */
  async #insist(
    ask: (leader: Node) => Promise<unknown>,
    isDone: (leader: Node) => boolean,
  ): Promise<void> {
    for (;;) {
      const { leader } = this.#cluster;
      if (leader !== undefined) {
        const asked = ask(leader).catch(() => undefined);
        await Promise.race([asked, this.#cluster.sleep(2 * PATIENCE_MS)]);
        if (isDone(leader)) return;
      }
      await this.#cluster.sleep(this.#cluster.plan.electionMinMs);
    }
  }
}

/** Is `id` a member in the committed configuration? */
function isMember(leader: Node, id: string): boolean {
  const { committed } = leader.members();
  return committed.voters.some((member) => member.id === id);
}
