// The files about the custom machines in a member's folder. Earlier releases ignore them.
//
//   machines.json                  the code that ran last, and the active versions
//   lost/NAME.first, NAME.last     states that a repair has replaced
import { createHash } from 'node:crypto';
import type { Logger } from '../../contracts/index.ts';
import { jsonFileText } from '../../disk/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { ClusterMachine } from '../../machines/hosting/core/cluster-machine.ts';
import type { DefinedPart } from '../../machines/hosting/core/defined-part.ts';
import { Mutex } from '../../machines/hosting/core/mutex.ts';
import {
  lacksVersion,
  misspelling,
  requireMachines,
} from '../../machines/hosting/core/require-machine.ts';
import type { MachineArchive } from '../../machines/hosting/supervision/dependencies.ts';
import { deletedTooEarly } from '../../machines/index.ts';
import {
  areCodePrints,
  type CodePrints,
  isDeletedIn,
  isMigrationEdited,
  isOtherMachine,
  printsFor,
} from '../rules/index.ts';
import type { SideFiles } from '../side-files.ts';

interface MachineRecord {
  readonly name: string;
  /** 0 if the machine was removed before this member joined. */
  readonly inForce: number;
  readonly isHandWritten?: true | undefined;
  readonly isRemoved?: true | undefined;
  readonly code?: CodePrints | undefined;
  /** See `EarlierBuild`. 0.8.0 and earlier releases write no such list, not even an empty one. */
  readonly deletedFields?: readonly string[] | undefined;
}

interface RecordFile {
  readonly machines: readonly MachineRecord[];
}

const RECORDS = 'machines.json';
const FORMAT = 1;
const MAX_NAME_LENGTH = 100;

export class MachineFiles implements MachineArchive {
  readonly #files: SideFiles;
  readonly #machine: ClusterMachine;
  readonly #logger: Logger;
  readonly #writes = new Mutex();
  #records: readonly MachineRecord[] = [];
  readonly #warned = new Set<string>();

  constructor(files: SideFiles, machine: ClusterMachine, logger: Logger) {
    this.#files = files;
    this.#machine = machine;
    this.#logger = logger;
  }

  /**
   * Compares this code with that of the last start. It writes nothing. Rejects with
   * ERR_VERSION_UNSUPPORTED or ERR_STORE_CORRUPT.
   */
  async checkCode(): Promise<void> {
    const files = this.#files;
    const stored = files.hasStore ? await files.readJson(RECORDS, FORMAT, isRecordFile) : undefined;
    this.#records = stored?.machines ?? [];
    const loading = this.#machine.loadFor(this.#records.map(({ name }) => name));
    if (loading !== undefined) await loading;
    for (const record of this.#records) {
      const { code: earlier, deletedFields, inForce, isHandWritten, isRemoved, name } = record;
      const kept = isHandWritten ? undefined : this.#machine.keep(name);
      if (kept?.isMissing) this.#keepMissing(kept, record);
      // The log may still have the commands from before the machine's conversion.
      else if (kept && isRemoved) kept.earlier.isSuperseded = true;
      if (kept?.isMissing || isRemoved) continue;
      requireMachines(this.#machine.supported, [
        isHandWritten ? [name, inForce, { hasDigest: false }] : [name, inForce],
      ]);
      const part = this.#machine.definedPart(name);
      const later = part?.code;
      if (later !== undefined && isDeletedIn(later, inForce)) {
        throw deletedTooEarly(`the machine '${name}' in this data directory`, inForce);
      }
      if (part === undefined || later === undefined) continue;
      part.earlier.learn({ deletedFields });
      if (earlier === undefined) continue;
      // A definition that is not active yet may be corrected or taken back.
      const before = printsFor(earlier, inForce);
      if (isOtherMachine(before, later)) throw otherMachine(name, before);
      part.learnFrom(earlier, [inForce]);
      if (before.transactional !== true) part.holdsKeys = true;
      else {
        part.earlier.isSuperseded = true;
        if (isMigrationEdited(earlier, later, inForce)) this.#warnOfMigration(name, inForce);
      }
    }
    this.#checkNames();
  }

  /** Records the active machines, with this code. A replay passes through earlier versions. */
  record(): void {
    const names = [
      ...this.#records.map(({ name }) => name),
      ...this.#machine.versions.map(([n]) => n),
      ...this.#machine.removed,
    ];
    const records = [...new Set(names)].sort().map((name) => {
      const before = this.#records.find((each) => each.name === name);
      const recorded = before?.inForce ?? 0;
      const inForce = Math.max(
        recorded,
        this.#machine.versions.find(([n]) => n === name)?.[1] ?? 0,
      );
      const isHandWritten =
        this.#machine.supported.some(([each, , kind]) => each === name && kind !== undefined) ||
        undefined;
      const part = this.#machine.definedPart(name);
      // Until the conversion, the record stays that of the code which has run the logged commands.
      const kept = before?.code;
      const own = part?.isMissing ? undefined : part?.code;
      const code = part?.supervised?.isTransactional
        ? (own ?? convertedOnly(kept, inForce))
        : (kept ?? part?.earlier.code);
      const deletedFields = part?.earlier.facts.deletedFields;
      const isRemoved = before?.isRemoved ?? (this.#machine.removed.includes(name) || undefined);
      return { name, inForce, isHandWritten, isRemoved, code, deletedFields };
    });
    if (JSON.stringify(records) === JSON.stringify(this.#records)) return;
    this.#records = records;
    const text = jsonFileText({ format: FORMAT, machines: records });
    void this.#writes.run(() =>
      this.#files.write(RECORDS, text).catch((err: unknown) => {
        this.#logger.warn(
          { err },
          `${RECORDS} could not be written, so a changed build may go unnoticed`,
        );
      }),
    );
  }

  keepLostState(machine: string, chunks: Iterable<Uint8Array>): Promise<string> {
    return this.#keep(`lost/${fileNameOf(machine)}.`, (name) => this.#files.write(name, chunks));
  }

  /** Resolves when nothing is being written. */
  async settled(): Promise<void> {
    await this.#writes.run(() => undefined);
  }

  #keepMissing(part: DefinedPart, { code, deletedFields, inForce, name }: MachineRecord): void {
    if (code !== undefined && convertedOnly(code, inForce) === undefined) {
      throw lacksVersion(name, inForce);
    }
    part.earlier.learn({ deletedFields, isSuperseded: code !== undefined });
    if (code !== undefined) part.learnFrom(code, [inForce]);
  }

  #checkNames(): void {
    const { release, supported } = this.#machine;
    const declared = [...supported.map(([name]) => name), ...release.retired];
    const lacked = this.#records.find(
      ({ isRemoved, name }) => !isRemoved && !declared.includes(name),
    );
    const added = supported.find(([own]) => !this.#records.some(({ name }) => name === own));
    if (lacked && added) throw misspelling(lacked.name, added[0]);
  }

  /** The next start finds this build in the record, and says nothing. */
  #warnOfMigration(machine: string, version: number): void {
    if (this.#warned.has(machine)) return;
    this.#warned.add(machine);
    const message =
      `migrate of the machine '${machine}' has changed, but version ${version} is already ` +
      'active, so it does not run again. If this release corrects a refused migration, another ' +
      'member may have run the new code. Otherwise, if the rows need that change, write a ' +
      'new version';
    this.#logger.warn({ machine, version }, message);
  }

  /** The first copy stays, and each later one replaces the last. */
  async #keep(prefix: string, write: (name: string) => Promise<void>): Promise<string> {
    return this.#writes.run(async () => {
      const name = prefix + (this.#files.has(`${prefix}first`) ? 'last' : 'first');
      await write(name);
      return this.#files.pathOf(name);
    });
  }
}

/** Returns the code only if it has run this version without logging commands. */
function convertedOnly(code: CodePrints | undefined, version: number): CodePrints | undefined {
  return code && printsFor(code, version).transactional === true ? code : undefined;
}

function isRecordFile({ machines }: Partial<RecordFile>): boolean {
  const isRecord = ({ code, deletedFields = [], inForce, isRemoved, name }: MachineRecord) =>
    Array.isArray(deletedFields) &&
    typeof name === 'string' &&
    (inForce > 0 || isRemoved === true) &&
    (code === undefined || areCodePrints(code));
  return Array.isArray(machines) && machines.every(isRecord);
}

function otherMachine(name: string, { commands }: CodePrints): CoxswainError {
  const names = commands.map(([each]) => each).join(', ');
  const message =
    `the machine '${name}' in this data directory has the commands ${names}, and this build has ` +
    'none of them. Is it the data directory of another program? If you have renamed them all, ' +
    'keep one of the old ones for one release';
  return new CoxswainError('ERR_VERSION_UNSUPPORTED', message, { outcome: 'not-applied' });
}

/** A name may be long, and may hold any character. Some file systems ignore the case. */
function fileNameOf(machine: string): string {
  if (/^[a-z\d_-]+$/.test(machine) && machine.length <= MAX_NAME_LENGTH) return machine;
  const hash = createHash('sha256').update(machine).digest('hex').slice(0, 8);
  return `${machine.replace(/[^\w-]/g, '_').slice(0, MAX_NAME_LENGTH)}-${hash}`;
}
