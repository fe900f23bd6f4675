// Which further namespaces each simulated site replicates, and what a hub grants its devices.
import type { Write } from '../../../src/kv/index.ts';
import { metadataWrite, readMetadata } from '../../../src/sync/common/metadata-keys.ts';
import { NAMESPACE } from './plan.ts';
import type { SimSite } from './sim-site.ts';
import type { World } from './world.ts';

export const EXTRAS: readonly string[] = ['x', 'y', 'z'];
/** Devices may only read it. */
export const PRICES = 'prices';
/** A device that is revoked now and then. It has no part in the main namespace. */
export const SPARE = 'rv';

type NamespaceRight = 'none' | 'read' | 'write';

export class SharedNamespaces {
  readonly #world: World;
  readonly #names: readonly string[];
  /** By site and namespace. */
  readonly #rights = new Map<string, NamespaceRight>();
  #isRevoked = false;

  constructor(world: World, names: readonly string[]) {
    this.#world = world;
    this.#names = names.filter((name) => name !== world.plan.hub);
    for (const name of this.#names) {
      const some = EXTRAS.filter(() => world.below(3) > 0);
      world.extras.set(name, world.plan.hub ? [...some, PRICES] : some);
      for (const namespace of EXTRAS) this.#drawRight(name, namespace);
    }
  }

  rightOf(site: string, namespace: string): NamespaceRight {
    const { extras, plan } = this.#world;
    if (site === plan.hub) return 'write';
    if (!extras.get(site)?.includes(namespace) || (site === SPARE && this.#isRevoked))
      return 'none';
    return this.#rights.get(`${site} ${namespace}`) ?? 'read';
  }

  /** Widens or narrows a grant, revokes the spare device, or adds that device again. */
  changeGrants(): void {
    const world = this.#world;
    if (world.below(4) === 0) {
      this.#isRevoked = !this.#isRevoked;
      world.count(this.#isRevoked ? 'device revoked' : 'device added again');
    } else {
      this.#drawRight(world.pick(this.#names), world.pick(EXTRAS));
      world.count('grant changed');
    }
  }

  /** Stores the grants and revocations that the hub lacks, as an operator does after a restore. */
  register(hub: SimSite): void {
    for (const name of this.#names) {
      const having = (right: NamespaceRight) =>
        EXTRAS.filter((each) => this.#rights.get(`${name} ${each}`) === right);
      const grants = [
        { may: 'read', namespaces: ['pri*', ...having('read')] },
        { may: 'write', namespaces: [...having('write'), ...(name === SPARE ? [] : [NAMESPACE])] },
      ];
      const wanted = name === SPARE && this.#isRevoked ? undefined : grants;
      const stored = readMetadata<{ grants: unknown }>(hub.log, `device ${name}`).value?.grants;
      if (JSON.stringify(stored) === JSON.stringify(wanted)) continue;
      const removal = (kind: string): Write => ({
        namespace: '.sync',
        key: `${kind} ${name}`,
        delete: true,
        ifExists: true,
      });
      const writes = wanted
        ? [metadataWrite(`device ${name}`, { grants })]
        : ['device', 'from', 'sent'].map(removal);
      hub.append({ type: 'write', by: 'devices', writes });
      this.#world.note(hub.name, `grants ${name} ${JSON.stringify(wanted)}`);
    }
  }

  #drawRight(site: string, namespace: string): void {
    const world = this.#world;
    const right = world.pick<NamespaceRight>(
      world.plan.hub ? ['none', 'read', 'write', 'write', 'write'] : ['write'],
    );
    this.#rights.set(`${site} ${namespace}`, right);
  }
}
