// The parts of the dialog that differ between the kinds of edits.
import type { TemplateResult } from 'lit-html';

export interface DialogForm {
  readonly title: string;
  /** The label of the button that writes. */
  readonly action: string;
  readonly isDestructive: boolean;
  /** What others have done since the dialog was opened. */
  readonly news?: TemplateResult | undefined;
  /** Undefined if there is nothing to type before the review. */
  readonly input: TemplateResult | undefined;
  readonly review: TemplateResult | undefined;
}
