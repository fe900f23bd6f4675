// What the dialog shows for the deletion of a namespace or a prefix.

import { amount } from '../format.ts';
import { bulkReview, titleOfPrefix } from './bulk-review.ts';
import type { DialogForm } from './dialog-form.ts';
import type { PrefixDeletion } from './prefix-deletion.ts';

export function deletionForm(deletion: PrefixDeletion): DialogForm {
  const isWhole = deletion.prefix === '';
  const scope = isWhole ? 'all that the namespace has' : 'all that begin with this prefix';
  return {
    title: `Delete ${isWhole ? 'the namespace ' : ''}${titleOfPrefix(deletion)}`,
    action: 'Delete',
    isDestructive: true,
    input: undefined,
    review: bulkReview(
      deletion,
      ({ deleted }) => `This deletes ${amount(deleted, 'key', 'keys')}: ${scope}.`,
    ),
  };
}
