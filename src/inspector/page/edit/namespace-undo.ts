// Brings a namespace, or the keys with a prefix, back to the time before one of its changes.
import { amount } from '../format.ts';
import { BulkEdit, type ReviewedPlan, sizeOf } from './bulk-edit.ts';
import type { KeyContent } from './content.ts';
import type { RecentChange, RollbackTarget, WriteTerms } from './keys-api.ts';

const PAGE_CHANGES = 20;
/** A request searches a part of the log, which may have no change of these keys. */
const MAX_REQUESTS = 100;
/** An import, a deletion or an undo of more keys goes on in another transaction. */
const FULL_TRANSACTION = 1024;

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
    return { namespace: this.namespace, prefix: this.prefix, revision: Number(digits) };
  }

  protected override send(target: RollbackTarget, terms?: WriteTerms): Promise<ReviewedPlan> {
    return this.parts.api.rollBackAll(target, terms);
  }

  protected override wanted(target: RollbackTarget, key: string): Promise<KeyContent | undefined> {
    return this.contentAt(target, key, target.revision);
  }

  protected override summary({ revision }: RollbackTarget, plan: ReviewedPlan): string {
    return `${amount(sizeOf(plan), 'key is', 'keys are')} back at revision ${revision}.`;
  }

  /** It reads one change more than it shows, so that the last one has all its transactions. */
  async #list(from: number | undefined): Promise<void> {
    const list = ++this.#lists;
    const { namespace, prefix } = this;
    const changes: RecentChange[] = [];
    let next = from;
    for (let requests = 0; requests < MAX_REQUESTS; requests++) {
      const page = await this.parts.api.changes({ namespace, prefix }, next);
      if (list !== this.#lists) return;
      for (const change of page.changes) addTo(changes, change);
      next = page.next;
      if (next === undefined || changes.length > PAGE_CHANGES) break;
    }
    this.changes = changes.slice(0, PAGE_CHANGES);
    this.from = from;
    this.next = changes[PAGE_CHANGES]?.revision ?? next;
    if (from !== undefined || this.revision !== this.#suggested) return;
    this.revision = this.#suggested = `${changes[0]?.undoRevision ?? ''}`;
  }
}

/** Joins the transactions of one write to many keys. */
function addTo(changes: RecentChange[], earlier: RecentChange): void {
  const later = changes.at(-1);
  const isFull = earlier.revision - earlier.undoRevision >= FULL_TRANSACTION;
  if (!isFull || later?.createdBy !== earlier.createdBy || later.reason !== earlier.reason) {
    changes.push(earlier);
    return;
  }
  changes[changes.length - 1] = {
    ...earlier,
    revision: later.revision,
    written: earlier.written + later.written,
    deleted: earlier.deleted + later.deleted,
  };
}
