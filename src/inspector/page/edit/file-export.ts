// Exports a namespace, or the keys with a prefix, as a file that the browser saves.
import { Edit, type EditParts } from './edit.ts';

/** The browser may still ask where to save the file. */
const KEEP_MS = 60_000;

export class FileExport extends Edit {
  readonly namespace: string;
  prefix: string;
  format = 'json';
  isNested = false;

  constructor(parts: EditParts, namespace: string, prefix: string) {
    super(parts);
    this.namespace = namespace;
    this.prefix = prefix;
  }

  override get isDirty(): boolean {
    return false;
  }

  override get changesNothing(): boolean {
    return true;
  }

  get canNest(): boolean {
    return this.format === 'json' || this.format === 'yaml';
  }

  protected override async load(): Promise<void> {
    this.step = 'input';
  }

  /** An export writes nothing, so it needs no review. */
  protected override review(): Promise<void> {
    return this.save();
  }

  protected override async save(): Promise<void> {
    const { format, namespace, prefix } = this;
    const query = { format, nested: `${this.canNest && this.isNested}` };
    const { text, warnings } = await this.parts.api.exportFile({ namespace, prefix }, query);
    const link = document.createElement('a');
    link.href = URL.createObjectURL(new Blob([text], { type: 'application/octet-stream' }));
    link.download = `${namespace}.${format}`;
    link.click();
    setTimeout(() => URL.revokeObjectURL(link.href), KEEP_MS);
    const notes = warnings.map((warning) => ` Warning: ${warning}.`).join('');
    this.result = `Exported as ${link.download}.${notes}`;
  }
}
