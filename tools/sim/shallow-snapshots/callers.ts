// Those who use the members of a run: they propose, read and take backups, and tell the judge.
import { Readable, Writable } from 'node:stream';
import { json } from 'node:stream/consumers';
import type { Session } from '../../../src/contracts/index.ts';
import { CoxswainError } from '../../../src/errors.ts';
import { backupHeadBytes, decodeBackupHead, decodeContent } from '../../../src/formats/index.ts';
import { joinBytes } from '../../../src/lib/bytes.ts';
import { Random } from '../../../src/testkit/simulator/index.ts';
import type { DatabaseState } from './database.ts';
import { ListJudge } from './judge.ts';
import type { DatabaseMember, ListNode, ShallowWorld } from './member.ts';

/** The calls of a process that has ended never settle, so nobody waits longer than this. */
const PATIENCE_MS = 1000;

export class ListCallers {
  readonly judge: ListJudge = new ListJudge();
  readonly #world: ShallowWorld;
  readonly #members: readonly DatabaseMember[];
  readonly #draw: Random;
  readonly #sessions = new WeakMap<ListNode, Promise<Session<string, number>>>();
  readonly #backups: { readonly bytes: Uint8Array; readonly least: number }[] = [];
  #commands = 0;

  constructor(world: ShallowWorld, members: readonly DatabaseMember[]) {
    this.#world = world;
    this.#members = members;
    this.#draw = new Random(world.plan.seed, 'callers');
  }

  /** Calls one member after another, until the calm begins. */
  async call(): Promise<void> {
    while (!this.#world.isCalm) {
      const { id, node } = this.#draw.pick(this.#members);
      const isRead = this.#draw.chance(0.3);
      const done = node && (isRead ? this.#read(id, node) : this.#propose(id, node));
      await Promise.race([done, this.#sleep(PATIENCE_MS)]);
      await this.#sleep(1 + this.#draw.exponential(this.#world.plan.thinkMs));
    }
  }

  async backUp({ id, node }: DatabaseMember): Promise<void> {
    const chunks: Uint8Array[] = [];
    const write = (chunk: Uint8Array, _: unknown, done: () => void) => {
      chunks.push(chunk);
      this.#world.clock.after(this.#draw.exponential(50), done);
    };
    try {
      const before = await node?.read(undefined, { consistency: 'local' });
      if (node === undefined || before === undefined) return;
      await node.backup(new Writable({ write, highWaterMark: 1 }));
      this.#backups.push({ bytes: joinBytes(chunks), least: before.length });
      this.#world.say('is backed up', id);
    } catch (error) {
      // A machine with `syncApplied` has its snapshot held, so only the others can lose the race.
      const isGone = error instanceof CoxswainError && error.code === 'ERR_COMPACTED';
      if (isGone && this.#world.plan.unsynced === 0) this.judge.failed('a backup', String(error));
    }
  }

  /** Shows the judge what the backups hold. */
  async readBackups(): Promise<void> {
    for (const { bytes, least } of this.#backups) {
      const headBytes = backupHeadBytes(bytes) ?? 0;
      const { snapshot } = await decodeBackupHead(bytes.subarray(0, headBytes));
      const content = await decodeContent(snapshot.id, Readable.from([bytes.subarray(headBytes)]));
      const state = await json(content.machine).catch(() => ({ commands: ['no state'] }));
      const { commands } = state as Pick<DatabaseState, 'commands'>;
      this.judge.saw(`the backup of entry ${snapshot.index}`, commands, least);
    }
  }

  async #propose(id: string, node: ListNode): Promise<void> {
    const isInSession = this.#draw.chance(this.#world.plan.sessions);
    const proposer = isInSession ? await this.#sessionOf(node) : node;
    if (proposer === undefined) return;
    const command = `c${++this.#commands}`;
    this.judge.sent(command);
    try {
      this.judge.answered(command, (await proposer.propose(command)).result);
    } catch (error) {
      this.judge.failed(command, error);
      if ((error as CoxswainError).outcome === 'applied') this.#world.say('lacks a result', id);
    }
  }

  #sessionOf(node: ListNode): Promise<Session<string, number> | undefined> {
    const session = this.#sessions.get(node) ?? node.openSession();
    this.#sessions.set(node, session);
    return session.catch(() => void this.#sessions.delete(node));
  }

  async #read(id: string, node: ListNode): Promise<void> {
    const consistency = this.#draw.pick(['local', 'linearizable'] as const);
    const least = consistency === 'local' ? 0 : this.judge.confirmedLength;
    const commands = await node.read(undefined, { consistency }).catch(() => undefined);
    if (commands !== undefined) this.judge.saw(`a ${consistency} read on ${id}`, commands, least);
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => void this.#world.clock.after(ms, resolve));
  }
}
