// Imports a configuration file. The member parses it, for the preview too.
import { amount, count, list } from '../format.ts';
import { BulkEdit, type ReviewedPlan } from './bulk-edit.ts';
import type { KeyContent } from './content.ts';
import type { FileUpload, ImportOutcome, ImportPreview, WriteTerms } from './keys-api.ts';

export interface ChosenFile {
  readonly name: string;
  readonly size: number;
  arrayBuffer(): Promise<ArrayBuffer>;
}

const MAX_LISTED = 1000;
const NAMED_KEPT = 5;
/** The member's limits. A proxy may break a longer upload off without saying why. */
const MAX_KIB = { yaml: 32, other: 128 };
const UNREADABLE = 'The file has changed since it was chosen, or cannot be read. Choose it again.';
const FORMATS: ReadonlyMap<string, string> = new Map([
  ['json', 'json'],
  ['jsonc', 'json'],
  ['yaml', 'yaml'],
  ['yml', 'yaml'],
  ['env', 'env'],
  ['properties', 'properties'],
]);

export class FileImport extends BulkEdit<FileUpload> {
  format = 'json';
  /** It counts only while no file is chosen. */
  text = '';
  file: ChosenFile | undefined;
  overwrites = true;
  deletesMissing = false;
  keepsVariables = false;
  profiles = '';
  /** The file is sent as bytes, because it may not be UTF-8. */
  #body: Uint8Array = new Uint8Array();
  #preview: ImportPreview | undefined;
  /** The keys that the person has unchecked. They stay so in a later comparison. */
  readonly #skipped = new Set<string>();

  /** The keys that differ, in the order in which the member counts them for `skip`. */
  get keys(): readonly string[] {
    const { added = [], changed = [], deleted = [] } = this.#preview ?? {};
    return [...deleted, ...changed, ...added];
  }

  get changedTypes(): readonly string[] {
    const { typeChanges = [] } = this.#preview ?? {};
    return typeChanges.flatMap(({ key, message }) => (this.includes(key) ? message : []));
  }

  override get isDirty(): boolean {
    return this.text !== '';
  }

  get hasDocuments(): boolean {
    return this.format === 'yaml' || this.format === 'properties';
  }

  /** The last known part of the name selects the format, as in `.env.local` and `env`. */
  choose(file: ChosenFile | undefined): void {
    if (file === this.file) return;
    const extensions = file?.name.toLowerCase().split('.') ?? [];
    this.file = file;
    this.format = extensions.flatMap((each) => FORMATS.get(each) ?? []).at(-1) ?? this.format;
    this.parts.onChange();
  }

  includes(key: string): boolean {
    return !this.#skipped.has(key);
  }

  include(keys: readonly string[], isIncluded: boolean): void {
    const agreed = this.changedTypes.length;
    for (const key of this.isBusy ? [] : keys) {
      if (isIncluded) this.#skipped.delete(key);
      else this.#skipped.add(key);
    }
    if (this.changedTypes.length > agreed) this.hasConsent = false;
    this.parts.onChange();
  }

  override chosenOf(plan: ReviewedPlan): ReviewedPlan {
    const { added, changed, deleted } = this.#preview ?? {};
    const size = (keys: readonly string[] = []) => keys.filter((key) => this.includes(key)).length;
    return { ...plan, created: size(added), changed: size(changed), deleted: size(deleted) };
  }

  protected override async save(reason: string): Promise<void> {
    this.requireConsent(this.changedTypes);
    await super.save(reason);
  }

  protected override async review(): Promise<void> {
    const { file, format, text } = this;
    if (this.namespace === '') throw new Error('Name a namespace.');
    if (file === undefined && text.trim() === '') throw new Error('Choose a file, or paste one.');
    const source = file ?? new Blob([text]);
    const most = format === 'yaml' ? MAX_KIB.yaml : MAX_KIB.other;
    if (source.size > most * 1024) {
      throw new Error(`The page imports up to ${most} KiB in this format. Use coxswain import.`);
    }
    const bytes = await source.arrayBuffer().catch(() => undefined);
    if (bytes === undefined) throw new Error(UNREADABLE);
    this.#body = new Uint8Array(bytes);
    await super.review();
  }

  protected override target(): FileUpload {
    const { format, namespace, prefix } = this;
    const query = {
      format,
      overwrite: `${this.overwrites}`,
      deleteMissing: `${this.deletesMissing}`,
      keepVariables: `${format === 'env' && this.keepsVariables}`,
      document: (this.hasDocuments && this.profiles.trim()) || undefined,
    };
    return { namespace, prefix, query, body: this.#body };
  }

  protected override async send(file: FileUpload, terms?: WriteTerms): Promise<ReviewedPlan> {
    const { api } = this.parts;
    if (terms !== undefined) {
      const skip = rangesOf(this.keys.map((key) => !this.includes(key))) || undefined;
      // The person has reviewed these warnings, and the terms keep the plan as it was.
      const force = `${(this.#preview?.warnings.length ?? 0) > 0}`;
      const outcome = await api.importFile(
        { ...file, query: { ...file.query, skip, force } },
        terms,
      );
      return planOf(outcome, terms.revision);
    }
    const preview = await api.previewImport(file);
    this.#preview = preview;
    this.hasConsent = false;
    const asked = new Set(preview.typeChanges?.map(({ message }) => message));
    const warnings = preview.warnings.filter((message) => !asked.has(message));
    return planOf({ ...preview, warnings }, preview.revision);
  }

  protected override async wanted(_: FileUpload, key: string): Promise<KeyContent | undefined> {
    const change = this.reviewed?.plan.changes.find((each) => each.key === key);
    const contents = this.#preview?.contents;
    if (change?.action === 'delete' || contents?.has(key)) return contents?.get(key);
    throw new Error('The preview has no room for this value. See the file.');
  }

  protected override summary(_: FileUpload, { changed, created, deleted }: ReviewedPlan): string {
    const keys = amount(created, 'key', 'keys');
    return `Imported: ${keys} created, ${count(changed)} changed and ${count(deleted)} deleted.`;
  }
}

/** The positions that are true, as in `0,2-5`. */
function rangesOf(marks: readonly boolean[]): string {
  const runs = [...marks.map(Number).join('').matchAll(/1+/g)];
  return runs
    .map(({ 0: run, index }) => (run === '1' ? index : `${index}-${index + run.length - 1}`))
    .join();
}

/** Keys that lose a value come first. */
function planOf(outcome: ImportOutcome, revision: number): ReviewedPlan {
  const { added, changed, deleted, kept, warnings } = outcome;
  const as = (action: string, keys: readonly string[]) => keys.map((key) => ({ key, action }));
  const changes = [...as('delete', deleted), ...as('change', changed), ...as('create', added)];
  const named = kept.length > NAMED_KEPT ? [...kept.slice(0, NAMED_KEPT), 'others'] : kept;
  const differ = `${amount(kept.length, 'key keeps', 'keys keep')} another value than the file's`;
  return {
    ...outcome,
    revision,
    created: added.length,
    changed: changed.length,
    deleted: deleted.length,
    expired: 0,
    changes: changes.slice(0, MAX_LISTED),
    warnings: kept.length === 0 ? warnings : [...warnings, `${differ}: ${list(named)}.`],
  };
}
