// A proxy between every two members.
import type { MemberId } from '../../src/index.ts';
import { TcpProxy } from './tcp-proxy.ts';
import { type Trouble, Way } from './way.ts';

export class Network {
  readonly #ids: readonly MemberId[];
  readonly #portOf: (id: MemberId) => number | undefined;
  readonly #ways = new Map<string, Way>();
  /** Each with its caller and its target. */
  readonly #proxies = new Map<TcpProxy, readonly MemberId[]>();

  /** `portOf` returns the port on which a member listens; undefined while it does not. */
  constructor(ids: readonly MemberId[], portOf: (id: MemberId) => number | undefined) {
    this.#ids = ids;
    this.#portOf = portOf;
  }

  /** The number of bytes that have been passed on. */
  get bytes(): number {
    return this.#proxiesOf().reduce((sum, { bytes }) => sum + bytes, 0);
  }

  /** Returns the addresses at which `from` reaches each of the others. */
  async open(from: MemberId): Promise<Readonly<Record<MemberId, string>>> {
    const routes: Record<MemberId, string> = {};
    for (const to of this.#ids.filter((id) => id !== from)) {
      const ways = [this.#wayOf(from, to), this.#wayOf(to, from)] as const;
      const proxy = await TcpProxy.open(() => ({ port: this.#portOf(to) }), ways);
      this.#proxies.set(proxy, [from, to]);
      routes[to] = proxy.address;
    }
    return routes;
  }

  trouble(from: MemberId, to: MemberId, trouble: Trouble): void {
    this.#wayOf(from, to).trouble = trouble;
  }

  /** Resets all connections of a member, or only those between two members. */
  reset(...ids: readonly MemberId[]): void {
    for (const proxy of this.#proxiesOf(ids)) proxy.reset();
  }

  /** Like `reset`, and refuses new connections until `accept`. */
  refuse(...ids: readonly MemberId[]): void {
    for (const proxy of this.#proxiesOf(ids)) proxy.refuse();
    this.reset(...ids);
  }

  accept(): void {
    for (const proxy of this.#proxiesOf()) proxy.accept();
  }

  silence(id: MemberId): void {
    for (const proxy of this.#proxiesOf([id])) void proxy.silence();
  }

  close(): void {
    for (const proxy of this.#proxiesOf()) proxy.close();
  }

  #proxiesOf(ids: readonly MemberId[] = []): readonly TcpProxy[] {
    const found = [...this.#proxies].filter(([, ends]) => ids.every((id) => ends.includes(id)));
    return found.map(([proxy]) => proxy);
  }

  #wayOf(from: MemberId, to: MemberId): Way {
    const name = JSON.stringify([from, to]);
    const way = this.#ways.get(name) ?? new Way();
    this.#ways.set(name, way);
    return way;
  }
}
