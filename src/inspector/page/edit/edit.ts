// The state that all dialogs of the editor share. An edit knows nothing of the DOM.
import type { KeysApi } from './keys-api.ts';
import { ApiError } from './send-request.ts';

export interface EditParts<A = KeysApi> {
  readonly api: A;
  /** The name of the token, which is the author of its writes. */
  readonly author: () => string | undefined;
  readonly onChange: () => void;
}

export abstract class Edit<A = KeysApi> {
  /** A person types, then reviews the difference, and only then can save. */
  step: 'loading' | 'input' | 'review' = 'loading';
  reason = '';
  isBusy = false;
  /** True if the person has agreed that the reviewed values change their types. */
  hasConsent = false;
  /** Why the last step has failed. */
  problem = '';
  /** True while a write that was sent may have been applied, or may still be. */
  isUncertain = false;
  /** What was done. The dialog closes once this is set. */
  result = '';
  protected readonly parts: EditParts<A>;

  constructor(parts: EditParts<A>) {
    this.parts = parts;
  }

  /** True if closing the dialog would lose what was typed. */
  abstract get isDirty(): boolean;

  /** True if the review has found no difference. */
  abstract get changesNothing(): boolean;

  /** False if the member would not store a reason. */
  get needsReason(): boolean {
    return true;
  }

  get lacksReason(): boolean {
    return this.needsReason && !this.changesNothing && this.reason.trim() === '';
  }

  /** Returns a listener for a field of the form, which stores its value and draws the dialog. */
  setter<F extends keyof this>(field: F): (value: this[F]) => void {
    return (value) => {
      this[field] = value;
      this.parts.onChange();
    };
  }

  /** Takes the next step, unless one is under way. A failure becomes `problem`. */
  async advance(): Promise<void> {
    if (this.isBusy || this.result !== '') return;
    this.isBusy = true;
    this.problem = '';
    this.parts.onChange();
    try {
      if (this.step === 'loading') await this.load();
      else if (this.step === 'input') await this.review();
      else if (this.lacksReason) this.problem = 'Give a reason for the history.';
      else await this.save(this.reason.trim());
    } catch (error) {
      this.problem = (error as Error).message;
    }
    this.isBusy = false;
    this.parts.onChange();
  }

  protected abstract load(): Promise<void>;
  protected abstract review(): Promise<void>;
  protected abstract save(reason: string): Promise<void>;

  protected requireConsent(changedTypes: readonly string[]): void {
    if (changedTypes.length === 0 || this.hasConsent) return;
    throw new Error('Agree to the change of type, or go back.');
  }

  /**
   * Resolves with undefined if the condition has failed or the outcome is unknown. Both need a look
   * at the keys: a browser or a proxy may repeat a write, which then fails on its own first copy.
   */
  protected async attempt<T>(write: () => Promise<T>): Promise<T | undefined> {
    const wasUncertain = this.isUncertain;
    this.isUncertain = true;
    try {
      const answer = await write();
      this.isUncertain = false;
      return answer;
    } catch (error) {
      const isApiError = error instanceof ApiError;
      if (isApiError && error.isUnknown) {
        this.problem = error.message;
        return undefined;
      }
      this.isUncertain = wasUncertain;
      if (isApiError && error.status === 412) return undefined;
      throw error;
    }
  }
}
