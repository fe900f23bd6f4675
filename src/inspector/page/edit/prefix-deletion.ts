// Deletes a namespace, or the keys with a prefix.
import { amount } from '../format.ts';
import { BulkEdit, type ReviewedPlan } from './bulk-edit.ts';
import type { KeyPrefix, WriteTerms } from './keys-api.ts';

export class PrefixDeletion extends BulkEdit {
  /** The page's search has given the prefix, so there is nothing to type. */
  protected override load(): Promise<void> {
    return this.review();
  }

  protected override target(): KeyPrefix {
    return { namespace: this.namespace, prefix: this.prefix };
  }

  protected override send(target: KeyPrefix, terms?: WriteTerms): Promise<ReviewedPlan> {
    return this.parts.api.deleteAll(target, terms);
  }

  protected override async wanted(): Promise<undefined> {
    return undefined;
  }

  protected override summary(_: KeyPrefix, { deleted }: ReviewedPlan): string {
    return `${amount(deleted, 'key is', 'keys are')} deleted.`;
  }
}
