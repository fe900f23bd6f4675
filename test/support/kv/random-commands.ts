// Draws commands of every kind for a KvMachine, most of which it accepts in its present state.
import { TestMachine } from './machine.ts';

const NAMESPACES = ['app', 'app', 'app', 'app.x', 'ü', '.sync'];
const PREFIXES = ['k', 'k', 'k/long/'.repeat(9), '！', '😀'];

export class RandomCommands {
  readonly #draw;
  readonly #site: TestMachine;
  /** The site from which versions are received. */
  readonly #peer: TestMachine;
  readonly #leases: number[] = [1];
  #epochs = 0;

  static async create(draw, site: TestMachine) {
    const checksumAlgorithm = draw.pick(['xxh64', 'xxh64', 'sha256']);
    return new RandomCommands(
      draw,
      site,
      await TestMachine.create({ site: 'us@1', checksumAlgorithm }),
    );
  }

  constructor(draw, site: TestMachine, peer: TestMachine) {
    this.#draw = draw;
    this.#site = site;
    this.#peer = peer;
  }

  name() {
    const draw = this.#draw;
    return { namespace: draw.pick(NAMESPACES), key: `${draw.pick(PREFIXES)}${draw.integer(0, 5)}` };
  }

  noteLease(lease: number): void {
    if (this.#leases.push(lease) > 3) this.#leases.shift();
  }

  next() {
    const draw = this.#draw;
    if (draw.chance(0.06)) return this.#other();
    if (draw.chance(0.15)) return this.#received();
    const writes = Array.from({ length: draw.pick([1, 1, 1, 3]) }, () => this.#write());
    const revision = draw.pick([0, 'any', this.#latest(writes[0])?.revision ?? 0]);
    const { key, namespace } = writes[0];
    const conditions = this.#rare({ conditions: [{ namespace, key, revision }] });
    return { type: 'write', writes, ...conditions, ...this.#origin() };
  }

  #rare(fields: object): object {
    return this.#draw.chance(0.1) ? fields : {};
  }

  #origin(): object {
    const by = `user ${this.#draw.integer(0, 9)}`;
    const labels = { a: 'b' };
    return { ...this.#rare({ by }), ...this.#rare({ reason: 'why' }), ...this.#rare({ labels }) };
  }

  #content(): Uint8Array {
    const draw = this.#draw;
    const length = draw.chance(0.05) ? draw.pick([4096, 4097, 20_000]) : draw.pick([0, 9, 300]);
    const content = Buffer.alloc(length, draw.integer(0, 255));
    return draw.chance(0.5) ? content : new Uint8Array(content);
  }

  #write() {
    const draw = this.#draw;
    if (draw.chance(0.2)) return { ...this.name(), delete: true };
    if (draw.chance(0.05)) return { ...this.name(), rollbackTo: draw.integer(1, 9) };
    const version = this.#site.machineVersion;
    return {
      ...this.name(),
      content: this.#content(),
      ...this.#rare({ contentType: 'a/b' }),
      ...this.#rare({ lease: draw.pick(this.#leases) }),
      ...(version >= 7 ? this.#rare({ keepMs: 40 }) : {}),
      ...(version >= 3 ? this.#rare(this.#origin()) : {}),
    };
  }

  #latest({ key, namespace }, site = this.#site) {
    return site.machine.query({ type: 'history', namespace, key, limit: 1 }).versions[0];
  }

  #received() {
    const draw = this.#draw;
    const name = this.name();
    this.#peer.timeMs = (this.#site.wallMs ?? this.#site.timeMs) + draw.pick([-500, 0, 500]);
    for (const isDeletion of [false, draw.chance(0.2)]) {
      const what = isDeletion ? { delete: true } : { content: this.#content() };
      this.#peer.apply({ type: 'write', writes: [{ ...name, ...what }], ...this.#origin() });
    }
    const take = draw.pick(['source', 'source', 'target', 'merged']);
    const seen = this.#latest(name)?.revision ?? 0;
    const received = { version: this.#latest(name, this.#peer), take, seen };
    const merged = take === 'merged' && draw.chance(0.8) ? { content: this.#content() } : {};
    return { type: 'write', writes: [{ ...name, received, ...merged }] };
  }

  #composed() {
    const name = this.name();
    const { content, revision = 1, version = 1 } = this.#latest(name) ?? {};
    const to = this.#draw.pick([0, content?.length ?? 0]);
    const parts = [Uint8Array.of(1), { ...name, version, revision, from: 0, to }];
    const transaction = { type: 'write', writes: [this.name()] };
    return { type: 'compose', transaction, contents: [{ write: 0, parts }] };
  }

  #other() {
    const draw = this.#draw;
    const { revision, settings } = this.#site.machine;
    const { site: from } = settings;
    const version = this.#latest(this.name()) ?? { ...this.name(), version: 1 };
    const pinned = { namespace: version.namespace, key: version.key, version: version.version };
    const epoch = `e${++this.#epochs}`;
    const since = Math.max(0, revision - 20);
    const keeps = { keepVersions: draw.integer(1, 4), keepBytes: draw.pick([3e4, 3e5]) };
    if (this.#site.machineVersion >= 8 && draw.chance(0.1)) {
      return { type: 'configure', settings: { maxBytes: draw.pick([0, 2e4, 4e4, 8e4]) } };
    }
    if (this.#site.machineVersion >= 9 && draw.chance(0.02)) {
      return { type: 'skip', to: revision + draw.pick([0, 1, 2 ** 33]) };
    }
    return draw.pick([
      { type: 'grant', ttlMs: 200 },
      { type: 'grant', ttlMs: 60 },
      { type: 'revoke', lease: draw.pick(this.#leases) },
      { type: 'pin', ...pinned, tag: '' },
      { type: 'unpin', ...pinned },
      { type: 'forget', revision, known: { [from]: revision, 'us@1': revision } },
      { type: 'prune', namespace: 'app', policy: { maxVersions: 2 } },
      { type: 'compact', revision: Math.max(1, revision - 30) },
      { type: 'configure', settings: { ...keeps, ...this.#rare({ site: 'eu@1' }) } },
      this.#composed(),
      draw.chance(0.7)
        ? { type: 'epoch', from, epoch, since, cluster: draw.pick(['', 'c']) }
        : { type: 'restamp', from, epoch },
    ]);
  }
}
