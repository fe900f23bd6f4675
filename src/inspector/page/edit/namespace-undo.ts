// Brings a namespace, or the keys with a prefix, back to the time before one of its changes.
import type { RecentChange } from '../../messages.ts';
import { listChanges } from '../data/list-changes.ts';
import { amount } from '../format.ts';
import { BulkEdit, type ReviewedPlan, sizeOf } from './bulk-edit.ts';
import type { KeyContent } from './content.ts';
import type { RollbackTarget, WriteTerms } from './keys-api.ts';

export class NamespaceUndo extends BulkEdit<RollbackTarget> {
  /** The revision to go back to, as it was chosen or typed. */
  revision = '';
  /** A page of changes, the latest first. Undefined until it has been read. */
  changes: readonly RecentChange[] | undefined;
  /** The revisions at which this page and the next one begin. Undefined: the log's ends. */
  from: number | undefined;
  next: number | undefined;
  #lists = 0;
  /** The revision before the latest change. It follows the prefix until another one is chosen. */
  #suggested = '';

  /** Lists the changes from a revision back. A failure becomes `problem`. */
  async turnTo(from: number | undefined): Promise<void> {
    this.problem = '';
    await this.#list(from).catch((error: Error) => {
      this.problem = error.message;
    });
    this.parts.onChange();
  }

  setPrefix(prefix: string): Promise<void> {
    this.prefix = prefix;
    if (this.revision === this.#suggested) this.revision = this.#suggested = '';
    return this.turnTo(undefined);
  }

  protected override async load(): Promise<void> {
    await this.#list(undefined);
    this.step = 'input';
  }

  protected override target(): RollbackTarget {
    // The page groups digits with spaces, and people copy them.
    const digits = this.revision.replace(/\s/g, '');
    if (!/^\d{1,15}$/.test(digits)) {
      throw new Error('Choose a change, or type a revision, which is a whole number.');
    }
    const { namespace, prefix } = this;
    return { namespace, prefix, revision: Number(digits) };
  }

  protected override send(target: RollbackTarget, terms?: WriteTerms): Promise<ReviewedPlan> {
    return this.parts.api.rollBackAll(target, terms);
  }

  protected override async wanted(
    target: RollbackTarget,
    key: string,
  ): Promise<KeyContent | undefined> {
    // A key that has expired since existed then, and is deleted all the same.
    const change = this.reviewed?.plan.changes.find((one) => one.key === key);
    return change?.action === 'delete' ? undefined : this.contentAt(target, key, target.revision);
  }

  protected override summary({ revision }: RollbackTarget, plan: ReviewedPlan): string {
    return `${amount(sizeOf(plan), 'key is', 'keys are')} back at revision ${revision}.`;
  }

  async #list(from: number | undefined): Promise<void> {
    const list = ++this.#lists;
    const { namespace, prefix } = this;
    const read = async (revision: number | undefined) =>
      list === this.#lists
        ? this.parts.api.changes({ namespace, prefix }, revision)
        : { changes: [] };
    const { changes, next } = await listChanges(read, from);
    if (list !== this.#lists) return;
    this.changes = changes;
    this.from = from;
    this.next = next;
    if (from !== undefined || this.revision !== this.#suggested) return;
    this.revision = this.#suggested = `${changes[0]?.undoRevision ?? ''}`;
  }
}
