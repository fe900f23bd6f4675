// The files about the custom machines in a member's folder. Earlier releases ignore them.
//
//   machines.json                  the code that ran last, and the versions in force
//   lost/NAME.first, NAME.last     states that a repair has replaced
//   before-replay/first, last      copies of the store, each a member's folder of its own
import { createHash } from 'node:crypto';
import { existsSync } from 'node:fs';
import { cp, mkdir, rename, rm } from 'node:fs/promises';
import { join } from 'node:path';
import type { Logger } from '../../contracts/index.ts';
import { readJsonFile, replaceFile } from '../../disk/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { ClusterMachine } from '../machines/cluster-machine.ts';
import { requireMachines } from '../machines/require-machine.ts';
import { Turnstile } from '../machines/turnstile.ts';
import { areCodePrints, type CodePrints, findCodeChanges, isOtherMachine } from '../rules/index.ts';
import type { MachineArchive } from './parts.ts';

interface MachineRecord {
  readonly name: string;
  readonly inForce: number;
  readonly isHandWritten?: true | undefined;
  readonly code?: CodePrints | undefined;
}

interface RecordFile {
  readonly machines: readonly MachineRecord[];
}

const RECORDS = 'machines.json';
const FORMAT = 1;
/** The vote comes first: the entries that it calls committed must be in the copy. */
const STORE = ['vote', 'snapshots', 'segments'];
const MAX_NAME_LENGTH = 100;
const OWNER_ONLY = { recursive: true, mode: 0o700 } as const;

export class MachineFiles implements MachineArchive {
  readonly #folder: string;
  readonly #machine: ClusterMachine;
  readonly #logger: Logger;
  readonly #writes = new Turnstile();
  #records: readonly MachineRecord[] = [];

  constructor(folder: string, machine: ClusterMachine, logger: Logger) {
    this.#folder = folder;
    this.#machine = machine;
    this.#logger = logger;
  }

  /**
   * Compares this code with that of the last start, and resolves with the edited commands, by
   * machine. It writes nothing. Rejects with ERR_VERSION_UNSUPPORTED or ERR_STORE_CORRUPT.
   */
  async checkCode(): Promise<ReadonlyMap<string, readonly string[]>> {
    const path = join(this.#folder, RECORDS);
    // An operator who empties a folder may leave this file.
    const hasStore = existsSync(join(this.#folder, 'vote'));
    this.#records = (hasStore && (await readJsonFile(path, FORMAT, isRecordFile))?.machines) || [];
    const edited = new Map<string, readonly string[]>();
    for (const { code: earlier, inForce, isHandWritten, name } of this.#records) {
      requireMachines(this.#machine.supported, [
        isHandWritten ? [name, inForce, { hasDigest: false }] : [name, inForce],
      ]);
      const later = this.#codeOf(name);
      if (earlier === undefined || later === undefined) continue;
      if (isOtherMachine(earlier, later)) throw otherMachine(name, earlier, path);
      const changes = findCodeChanges(earlier, later);
      edited.set(name, changes.edited);
      if (changes.phrases.length === 0) continue;
      const message =
        `the code of the machine '${name}' has changed since the last start: ` +
        `${changes.phrases.join(', ')}. If that changes what it does, it needs a new version`;
      this.#logger.warn({ machine: name }, message);
    }
    return edited;
  }

  /** Records the machines in force, with this code. A replay passes through earlier versions. */
  record(): void {
    const names = [
      ...this.#records.map(({ name }) => name),
      ...this.#machine.versions.map(([n]) => n),
    ];
    const records = [...new Set(names)].sort().map((name) => {
      const recorded = this.#records.find((each) => each.name === name)?.inForce ?? 0;
      const inForce = Math.max(
        recorded,
        this.#machine.versions.find(([n]) => n === name)?.[1] ?? 0,
      );
      const isHandWritten =
        this.#machine.handWritten.all.some((each) => each.name === name) || undefined;
      return { name, inForce, isHandWritten, code: this.#codeOf(name) };
    });
    if (JSON.stringify(records) === JSON.stringify(this.#records)) return;
    this.#records = records;
    const text = `${JSON.stringify({ format: FORMAT, machines: records })}\n`;
    void this.#writes.run(() =>
      replaceFile(join(this.#folder, RECORDS), text).catch((err: unknown) => {
        this.#logger.warn({ err }, `${RECORDS} could not be written, so a change of code may pass`);
      }),
    );
  }

  async keepLostState(machine: string, chunks: Iterable<Uint8Array>): Promise<string> {
    return this.#writes.run(async () => {
      const path = await this.#firstOrLast('lost', `${fileNameOf(machine)}.`);
      await replaceFile(path, chunks);
      return path;
    });
  }

  async keepStore(): Promise<string> {
    return this.#writes.run(async () => {
      const path = await this.#firstOrLast('before-replay', '');
      const partial = `${path}.partial`;
      await rm(partial, { recursive: true, force: true });
      await mkdir(partial, OWNER_ONLY);
      const filter = (from: string) => !from.endsWith('spare');
      for (const name of STORE) {
        await cp(join(this.#folder, name), join(partial, name), { recursive: true, filter });
      }
      await rm(path, { recursive: true, force: true });
      await rename(partial, path);
      return path;
    });
  }

  /** Resolves when nothing is being written. */
  async settled(): Promise<void> {
    await this.#writes.run(() => undefined);
  }

  async #firstOrLast(subfolder: string, prefix: string): Promise<string> {
    const folder = join(this.#folder, subfolder);
    await mkdir(folder, OWNER_ONLY);
    const first = join(folder, `${prefix}first`);
    return existsSync(first) ? join(folder, `${prefix}last`) : first;
  }

  #codeOf(name: string): CodePrints | undefined {
    return this.#machine.code.find(([own]) => own === name)?.[1];
  }
}

function isRecordFile({ machines }: Partial<RecordFile>): boolean {
  const isRecord = ({ code, inForce, name }: MachineRecord) =>
    typeof name === 'string' && inForce > 0 && (code === undefined || areCodePrints(code));
  return Array.isArray(machines) && machines.every(isRecord);
}

function otherMachine(name: string, { commands }: CodePrints, path: string): CoxswainError {
  const names = commands.map(([own]) => own).join(', ');
  const message =
    `the machine '${name}' in this folder has the commands ${names}, ` +
    'and this code has none of them. Is it the folder of another program? If you have renamed ' +
    `them all, keep the old ones, or delete ${path}`;
  return new CoxswainError('ERR_VERSION_UNSUPPORTED', message, { outcome: 'not-applied' });
}

/** A name may be long, and may hold any character. Some file systems ignore the case. */
function fileNameOf(machine: string): string {
  if (/^[a-z\d_-]+$/.test(machine) && machine.length <= MAX_NAME_LENGTH) return machine;
  const hash = createHash('sha256').update(machine).digest('hex').slice(0, 8);
  return `${machine.replace(/[^\w-]/g, '_').slice(0, MAX_NAME_LENGTH)}-${hash}`;
}
