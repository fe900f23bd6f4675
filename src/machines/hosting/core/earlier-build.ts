// What a member knows about the build that has run a defined machine under 0.8.0 or an earlier
// release. It comes from `machines.json`, and matters until the machine is converted
// (`../supervision/conversions.ts`).
import { type CodePrints, editedCalls, editedStart } from '../../../cluster/rules/index.ts';

export class EarlierBuild {
  /** Its code, if it has logged commands. */
  code: CodePrints | undefined;
  /**
   * The fields that it has declared, and that one of its commands may have deleted. No leader
   * creates them. The instances of the machine share this set.
   */
  readonly deletedFields: Set<string> = new Set();
  readonly #own: CodePrints;
  readonly #allowsEdits: boolean;
  /** By version. */
  readonly #edited = new Map<number, readonly string[]>();

  constructor(own: CodePrints, allowsEdits: boolean) {
    this.#own = own;
    this.#allowsEdits = allowsEdits;
  }

  /** The functions of this version that this build must not run from the log. */
  editedCalls(version: number): readonly string[] {
    if (this.code === undefined || this.#allowsEdits) return [];
    const edited = this.#edited.get(version) ?? editedCalls(this.code, this.#own, version);
    this.#edited.set(version, edited);
    return edited;
  }

  /** What keeps this build from replaying the entry that has raised the version. */
  editedStart(from: number, to: number): string | undefined {
    if (this.code === undefined || this.#allowsEdits) return undefined;
    return editedStart(this.code, this.#own, [from, to]);
  }
}

/** Why a machine is suspended instead of running an edited function. */
export function editedSinceLogged(what: string): Error {
  return new Error(
    `the log of an earlier release of coxswain needs the ${what}, which differs in this build. ` +
      'Upgrade with unchanged functions first. If the edit changes no result, as with another ' +
      'bundler, set the option replayEditedCommands',
  );
}
