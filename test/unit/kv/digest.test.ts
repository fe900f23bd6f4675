// Members are compared by their digests: whatever differs between two states has to show there.
import { Packr } from 'msgpackr';
import { expect, test } from 'vitest';
import { TestMachine } from '../../support/kv/machine.ts';

const packr = new Packr({ useRecords: false, copyBuffers: true });
const settings = { site: 'us@1', keepRevisions: 12, keepVersions: 2 };

/** With something of everything that a state can hold. */
async function richMachine(machineVersion = 8): Promise<TestMachine> {
  const machine = await TestMachine.create(settings);
  machine.machineVersion = machineVersion;
  const other = await TestMachine.create({ site: 'eu@1' });
  const configure = { type: 'configure', settings: { keepVersions: 3 }, adopts: 0 } as const;
  machine.apply(configure);
  for (const text of ['1', '2', '3', '4']) {
    machine.set('a', text);
    other.set('a', text);
  }
  const granted = machine.apply({ type: 'grant', ttlMs: 5000 });
  const lease = (granted.ok && granted.lease) || 0;
  const content = Buffer.from('x');
  const origin = { by: 'anna', reason: 'why', labels: { one: '1', two: '2' } };
  machine.write(
    [
      { key: 'a', content, contentType: 't', lease },
      { key: 'b', content },
    ],
    origin,
  );
  machine.apply({ type: 'pin', namespace: 'n', key: 'a', version: 1, tag: 'release' });
  const [version] = other.machine.query({ type: 'get', namespace: 'n', key: 'a' }).versions;
  const seen = machine.machine.revision - 1;
  if (version === undefined) throw new Error('it was written');
  machine.write([{ key: 'a', content, lease, received: { version, take: 'merged', seen } }]);
  machine.write([{ key: 'b', rollbackTo: 1 }]);
  machine.write([{ key: 'c', content }]);
  machine.write([{ key: 'c', delete: true }]);
  other.set('d', '1');
  const [theirs] = other.machine.query({ type: 'get', namespace: 'n', key: 'd' }).versions;
  machine.write([{ key: 'd', content }]);
  if (theirs === undefined) throw new Error('it was written');
  const received = { version: theirs, take: 'source', seen: machine.machine.revision } as const;
  machine.write([{ key: 'd', received }]);
  machine.apply({ type: 'epoch', from: 'us@1', epoch: '2', since: 1000, cluster: 'c' });
  machine.apply({ type: 'forget', revision: 3, known: { 'us@1': 2 } });
  machine.apply({ type: 'grant', ttlMs: 500_000 });
  machine.write([{ key: 'e', content, keepMs: 1000 }]);
  for (const claim of ['one', 'two', 'three']) {
    const acquire = { type: 'acquire', lock: 'job', claim, ttlMs: 5000, wait: true } as const;
    machine.apply({ ...acquire, limit: 2, about: `about ${claim}` });
  }
  machine.apply({ type: 'evict', lock: 'job' });
  return machine;
}

function blocksOf({ machine }: TestMachine): unknown[] {
  const all = Buffer.concat([...(machine.snapshot() as Iterable<Uint8Array>)]);
  const blocks: unknown[] = [];
  for (let at = 0; at < all.length; at += 4 + all.readUInt32BE(at)) {
    blocks.push(packr.unpack(all.subarray(at + 4, at + 4 + all.readUInt32BE(at))));
  }
  return blocks;
}

async function digestOf(blocks: readonly unknown[]): Promise<string> {
  async function* pieces() {
    for (const block of blocks) {
      const packed = packr.pack(block);
      const length = Buffer.alloc(4);
      length.writeUInt32BE(packed.length);
      yield Buffer.concat([length, packed]);
    }
  }
  const { machine } = await TestMachine.create(settings);
  await machine.restore(pieces());
  return machine.digest();
}

/** Each value that holds no others, changed in place; and each list without its last item. */
function* changes(value: unknown, path = ''): Generator<readonly [string, unknown]> {
  if (typeof value === 'number') yield [path, value - 1];
  else if (typeof value === 'string') yield [path, `x${value}`];
  else if (typeof value === 'boolean') yield [path, !value];
  else if (value === undefined) yield [path, 'x'];
  else if (value instanceof Uint8Array) yield [path, Buffer.from([...value, 1])];
  else if (Array.isArray(value)) {
    if (value.length > 0) yield [`${path}[-1]`, value.slice(0, -1)];
    for (const [at, item] of value.entries()) {
      for (const [where, changed] of changes(item, `${path}[${at}]`)) {
        yield [where, value.with(at, changed)];
      }
    }
  } else if (typeof value === 'object' && value !== null) {
    for (const [name, part] of Object.entries(value)) {
      for (const [where, changed] of changes(part, `${path}.${name}`)) {
        yield [where, { ...value, [name]: changed }];
      }
    }
  }
}

test.each([7, 8])('the digest of version %i differs if any field differs', async (version) => {
  const machine = await richMachine(version);
  const blocks = blocksOf(machine);
  const digest = machine.machine.digest();
  expect(await digestOf(blocks)).toBe(digest);
  const unseen: string[] = [];
  let compared = 0;
  for (const [where, changed] of changes(blocks)) {
    const other = await digestOf(changed as unknown[]).catch(() => undefined);
    if (other === digest) unseen.push(where);
    if (other !== undefined) compared++;
  }
  // Formats 6 and 7 share their reader. The digest has only the last of the history hashes. A row
  // with a whole stamp in its extras takes its site from there, and not from its attributes.
  const copies = ['[4].traits[2].site', '[4].traits[6].site'];
  expect(unseen).toEqual(['[0].format', '[0].more.sites.mark.mark', ...copies]);
  // What cannot be read is refused; most can.
  expect(compared).toBeGreaterThanOrEqual(150);
});

test('the digest shows damaged content although its stored checksum is unchanged', async () => {
  const machine = await richMachine(7);
  machine.set('z', 'sound content');
  const blocks = blocksOf(machine);
  expect(await digestOf(blocks)).toBe(machine.machine.digest());
  const rows = (blocks.at(-1) as { versions: unknown[] }).versions.filter(Buffer.isBuffer);
  const row = rows.find((each) => each.includes('sound content')) as Buffer;
  row.write('S', row.indexOf('sound content'));
  expect(await digestOf(blocks)).not.toBe(machine.machine.digest());
});

test('members compare the digest of machine version 1 until all have version 2', async () => {
  const old = await TestMachine.create(settings);
  old.machineVersion = 1;
  old.set('a', '1');
  // As machines of version 1 have it: revision, floor, and a sum of checksums.
  expect(old.machine.digest()).toMatch(/^1-0-[0-9a-f]{16}$/);
  const copy = await old.copy(settings);
  expect(copy.machine.digest()).toBe(old.machine.digest());
  for (const each of [old, copy]) {
    each.machineVersion = 2;
    each.set('a', '2');
  }
  expect(copy.machine.digest()).toBe(old.machine.digest());
  expect(old.machine.digest()).toMatch(/^2-0-[0-9a-f]{16}-[0-9a-f]{16}$/);
});
