// The parts of the dialog that differ between the kinds of edits.
import type { TemplateResult } from 'lit-html';

export interface DialogForm {
  readonly title: string;
  /** The label of the button that writes. */
  readonly action: string;
  /** The label of the button below the input. Default: Review. */
  readonly forward?: string;
  /** What to do if the outcome is unknown, unless it is safe to try again. */
  readonly uncertainty?: string;
  readonly isDestructive: boolean;
  /** What others have done since the dialog was opened. */
  readonly news?: TemplateResult | undefined;
  /** Undefined if there is nothing to type before the review. */
  readonly input: TemplateResult | undefined;
  readonly review: TemplateResult | undefined;
}
