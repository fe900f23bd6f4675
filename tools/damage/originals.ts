// Writes the folders that are damaged. Each belongs to the only member of a cluster. Of each
// storage, one was closed, and the other one's process was killed. One more has a snapshot in
// parts. Also says what a copy has to return, if it returns anything.

import { cpSync, readdirSync } from 'node:fs';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { setTimeout } from 'node:timers/promises';
import { FileStorage } from '../../src/file/index.ts';
import { silentLogger } from '../../src/host/index.ts';
import { MemoryNetwork, RaftNode, type StateMachine, type Storage } from '../../src/index.ts';
import { LevelStorage, type System } from '../../src/level/index.ts';
import { nodeSystem } from '../../src/level/node-system.ts';

type StorageName = 'file' | 'level';

export interface Original {
  readonly name: string;
  readonly storage: StorageName;
  readonly folder: string;
  /** Every confirmed command, in order. */
  readonly content: string;
}

/**
 * No other process uses these folders, and locking thousands of them would take a process for each.
 * On a small disk, segments are short.
 */
const unlocked: System = {
  clock: nodeSystem.clock,
  files: { ...nodeSystem.files, freeBytes: async () => 2 * 1024 * 1024 },
  openDatabase: nodeSystem.openDatabase,
};

const COMMANDS = 12;
/** The commands after which a part of an incremental snapshot is taken. */
const PARTS_AT = [6, 10, 11];
/** By then, the vote file says how far the log is durable. */
const REST_MS = 1500;

/** Beside each folder, `…-older` is a copy from when half of it was written. */
export async function writeOriginals(root: string): Promise<readonly Original[]> {
  const pairs = [...(await writePair(root, 'level')), ...(await writePair(root, 'file'))];
  return [...pairs, await writeChain(join(root, 'chain'))];
}

/** The log can stand in for the last part, but for no other. */
async function writeChain(folder: string): Promise<Original> {
  const node = await openNode(folder, 'file');
  node.configure({ snapshot: { maxParts: PARTS_AT.length, keepEntries: 1 } });
  for (let at = 1; at <= COMMANDS; at++) {
    await node.propose(`command ${at}`);
    if (PARTS_AT.includes(at)) await node.takeSnapshot();
  }
  const content = await node.read();
  await node.close();
  const { length } = readdirSync(join(folder, 'snapshots'));
  if (length !== PARTS_AT.length) throw new Error(`the snapshot has ${length} parts`);
  return { name: 'file, in parts', storage: 'file', folder, content };
}

async function writePair(root: string, storage: StorageName): Promise<readonly Original[]> {
  const [closed, killed] = [join(root, `${storage}-closed`), join(root, `${storage}-killed`)];
  let node = await openNode(closed, storage);
  for (let at = 1; at <= COMMANDS; at++) {
    await node.propose(`command ${at}`);
    if (at === COMMANDS - 2) await node.takeSnapshot();
    if (at !== COMMANDS / 2) continue;
    // When LevelDB opens the folder again, it turns its log into a table.
    await node.close();
    cpSync(closed, `${closed}-older`, { recursive: true });
    node = await openNode(closed, storage);
  }
  const content = await node.read();
  await setTimeout(REST_MS);
  cpSync(closed, killed, { recursive: true });
  cpSync(`${closed}-older`, `${killed}-older`, { recursive: true });
  await node.close();
  return [
    { name: `${storage}, closed`, storage, folder: closed, content },
    { name: `${storage}, killed`, storage, folder: killed, content },
  ];
}

/** Throws the error with which the node does not start, or stops. */
export async function contentOf(folder: string, storage: StorageName): Promise<string> {
  const node = await openNode(folder, storage);
  const fault = new Promise<never>((_, reject) => void node.once('fault', reject));
  try {
    return await Promise.race([node.read(), fault]);
  } finally {
    await node.close();
  }
}

class Journal implements StateMachine<string, number, void, string> {
  #lines: string[] = [];
  /** The number of lines at the last snapshot. */
  #saved = 0;

  apply(command: string): number {
    return this.#lines.push(command);
  }

  query(): string {
    return this.#lines.join('\n');
  }

  snapshot(): Uint8Array {
    this.#saved = 0;
    return this.changesSince();
  }

  changesSince(): Uint8Array {
    const added = this.#lines.slice(this.#saved);
    this.#saved = this.#lines.length;
    return Buffer.from(JSON.stringify(added));
  }

  async restoreChanges(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#lines.push(...JSON.parse(await text(chunks)));
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.#lines = JSON.parse(await text(chunks));
  }
}

async function openNode(
  folder: string,
  name: StorageName,
): Promise<RaftNode<string, number, void, string>> {
  const { open } = name === 'file' ? FileStorage : LevelStorage;
  const storage: Storage = await open(folder, { system: unlocked });
  return RaftNode.open({
    logger: silentLogger,
    cluster: 'damaged',
    id: 'a',
    address: 'a',
    bootstrap: [{ id: 'a', address: 'a' }],
    stateMachine: new Journal(),
    storage,
    minFreeBytes: 0,
    transport: new MemoryNetwork().transport('a'),
    heartbeatMs: 5,
    electionTimeoutMs: [15, 30],
    snapshot: { keepEntries: 4 },
  });
}
