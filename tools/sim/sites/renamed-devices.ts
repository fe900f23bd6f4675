// Devices that were installed from one image, and have written under its name before they got their
// own. Their hub must end with every order, except for those that a user has deleted.
import { encodeUtf8 } from '../../../src/lib/encodings.ts';
import { metadataWrite } from '../../../src/sync/common/metadata-keys.ts';
import { type Ledgers, SimSite } from './sim-site.ts';
import type { World } from './world.ts';

const IMAGE = 'image';
const ORDERS = 'orders';
const SYNC_MS = 70_000;

export class RenamedDevices {
  readonly #world: World;
  readonly #ledgers: Ledgers;
  readonly #hub: SimSite;
  readonly #orders = new Set<string>();
  #count = 0;

  constructor(world: World, ledgers: Ledgers, hub: SimSite) {
    this.#world = world;
    this.#ledgers = ledgers;
    this.#hub = hub;
  }

  /** Returns a violation, if there is one. `onStart` gets each device once it has its own name. */
  async play(onStart: (device: SimSite) => void): Promise<string | undefined> {
    const world = this.#world;
    // Each copy sends an order under its own dot, so only the clocks order it before its deletion.
    this.#hub.skewMs = 0;
    const images = [await this.#sell(undefined)];
    for (let left = 1 + world.below(3); left > 0; left--)
      images.push(await this.#sell(world.pick(images)));
    const devices: SimSite[] = [];
    world.isStormy = true;
    while (images.length > 0) {
      const [image] = images.splice(world.below(images.length), 1);
      const device = await this.#rename(image as SimSite, `till-${devices.length}`, onStart);
      devices.push(device);
      await world.clock.advance(world.below(2) === 0 ? world.below(200) : 10_000);
      if (world.below(2) === 0) this.#order(device);
      if (world.below(3) === 0) this.#deleteOne(world.pick([device, this.#hub]));
      if (world.below(4) === 0) await world.pick([device, this.#hub]).crash();
    }
    world.isStormy = false;
    // A member that has not applied a device's grants refuses that device.
    for (const member of this.#hub.members) member.catchUp();
    const sites = [this.#hub, ...devices];
    const expected = () => [...this.#orders].sort().join();
    const findWrong = () => sites.find((site) => ordersOf(site).join() !== expected());
    for (let left = 3; left > 0 && (left === 3 || findWrong()); left--)
      await world.clock.advance(SYNC_MS);
    const wrong = findWrong();
    return (
      wrong && `renamed: ${wrong.name} has the orders [${ordersOf(wrong)}], not [${expected()}]`
    );
  }

  /** Starts a copy of an image under the shared name, without a network. */
  async #sell(parent: SimSite | undefined): Promise<SimSite> {
    const world = this.#world;
    world.extras.set(IMAGE, [ORDERS]);
    const copy = new SimSite(world, this.#ledgers, IMAGE, []);
    copy.entries = [...(parent?.entries ?? [])];
    await copy.start();
    await world.clock.advance(1000);
    for (let left = world.below(4); left > 0; left--) this.#order(copy);
    for (const member of copy.members) member.crash();
    return copy;
  }

  async #rename(
    image: SimSite,
    name: string,
    onStart: (device: SimSite) => void,
  ): Promise<SimSite> {
    const world = this.#world;
    const grants = [{ may: 'write', namespaces: [ORDERS] }];
    this.#hub.append({
      type: 'write',
      by: 'devices',
      writes: [metadataWrite(`device ${name}`, { grants })],
    });
    image.append({ type: 'configure', settings: { site: `${name}@1` } });
    const device = new SimSite(world, this.#ledgers, name, [this.#hub.name]);
    device.entries = [...image.entries];
    world.extras.set(name, [ORDERS]);
    world.count('device renamed');
    world.note(name, `is renamed, with the orders [${ordersOf(image)}]`);
    await device.start();
    onStart(device);
    await world.clock.advance(100);
    return device;
  }

  #order(site: SimSite): void {
    const key = `order-${++this.#count}`;
    site.append({
      type: 'write',
      by: site.name,
      writes: [{ namespace: ORDERS, key, content: encodeUtf8('1') }],
    });
    this.#orders.add(key);
  }

  #deleteOne(site: SimSite): void {
    const key = this.#world.pick(ordersOf(site)) as string | undefined;
    if (key === undefined) return;
    site.append({
      type: 'write',
      by: site.name,
      writes: [{ namespace: ORDERS, key, delete: true }],
    });
    this.#world.note(site.name, `deletes ${key}`);
    this.#orders.delete(key);
  }
}

function ordersOf({ log }: SimSite): readonly string[] {
  return [...log.behind(ORDERS, '')].flatMap(({ deleted, key }) => (deleted ? [] : key)).sort();
}
