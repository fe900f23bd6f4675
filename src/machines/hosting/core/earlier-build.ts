// What a member knows about the build that has run a defined machine under 0.8.0 or an earlier
// release. It matters until the machine is converted (`../supervision/conversions.ts`).
//
// It comes from `machines.json`, or else from the other members. A restored backup has neither.
// Any function may then have been edited, and any declared field may have been deleted.
import {
  type CodePrints,
  callsOf,
  type EarlierFacts,
  editedCalls,
  editedStart,
  startsOf,
} from '../../../cluster/rules/index.ts';

export class EarlierBuild {
  /** Its code, if that is known. */
  code: CodePrints | undefined;
  /** True if a whole state follows the logged commands, so that their results do not count. */
  isSuperseded = false;
  /**
   * The fields that it has declared, and that one of its commands may have deleted. No leader
   * creates them. The instances of the machine share this set.
   */
  readonly deletedFields: Set<string> = new Set();
  /** False while a snapshot or an entry of an earlier release may add to that set. */
  knowsFields = false;
  readonly #own: CodePrints;
  readonly #allowsEdits: boolean;
  /** By version. */
  readonly #edited = new Map<number, readonly string[]>();

  constructor(own: CodePrints, allowsEdits: boolean) {
    this.#own = own;
    this.#allowsEdits = allowsEdits;
  }

  /** What a member without a record needs to hear. */
  get facts(): EarlierFacts {
    const { code, deletedFields, isSuperseded, knowsFields } = this;
    return {
      ...(isSuperseded ? { isSuperseded } : code && { code }),
      ...(knowsFields && { deletedFields: [...deletedFields] }),
    };
  }

  /** Takes what this member does not know yet. */
  learn({ code, deletedFields, isSuperseded }: EarlierFacts): void {
    if (isSuperseded) this.isSuperseded = true;
    this.code ??= code;
    if (deletedFields === undefined || this.knowsFields) return;
    this.suspect(deletedFields);
    this.knowsFields = true;
  }

  /** These fields may have been deleted, unless this member knows better. */
  suspect(fields: readonly string[]): void {
    if (!this.knowsFields) for (const field of fields) this.deletedFields.add(field);
  }

  /** The functions of this version that this build must not run from the log. */
  editedCalls(version: number): readonly string[] {
    if (this.isSuperseded || this.#allowsEdits) return [];
    if (this.code === undefined) return callsOf(this.#own, version);
    const edited = this.#edited.get(version) ?? editedCalls(this.code, this.#own, version);
    this.#edited.set(version, edited);
    return edited;
  }

  /** What keeps this build from replaying the entry that has raised the version. */
  refusalOfStart(from: number, to: number): Error | undefined {
    const { code } = this;
    const what = code ? editedStart(code, this.#own, [from, to]) : startsOf(this.#own, [from, to]);
    if (what === undefined || this.isSuperseded) return undefined;
    // Its fingerprint is that of a value, which no bundler changes.
    if (from === 0 && code !== undefined) return new Error(EDITED_STATE);
    return this.#allowsEdits ? undefined : this.refusalOf(what);
  }

  /** Why a machine is suspended instead of running that function. */
  refusalOf(what: string): Error {
    const cause =
      this.code === undefined
        ? 'and nothing records whether this build has edited that. If it is unchanged'
        : 'which differs in this build. Upgrade with unchanged functions first. If the edit ' +
          'changes no result, as with another bundler';
    return new Error(`${NEEDS} ${what}, ${cause}, set the option replayEditedCommands`);
  }
}

const NEEDS = 'the log of an earlier release of coxswain needs the';
const EDITED_STATE =
  `${NEEDS} initial state, which differs in this build. Start this member once with the ` +
  'unchanged state, or with that release, and close it cleanly. Then state may be edited';
