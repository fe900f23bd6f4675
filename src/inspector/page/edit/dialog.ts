// The modal dialog of one edit: its steps, its focus, and the protection of what was typed.
//
// It is drawn only when the edit changes, and apart from the page. So nothing that happens there,
// such as a refused token or the browser's back button, can remove it.
import { render } from 'lit-html';
import { live } from 'lit-html/directives/live.js';
import { printable } from '../../../errors.ts';
import { html, type TemplateResult } from '../html.ts';
import type { DialogForm } from './dialog-form.ts';
import type { Edit } from './edit.ts';
import type { EditorAccount } from './editor-account.ts';
import { signInForm } from './sign-in-form.ts';
import { typedIn, ValueField } from './value-field.ts';

/** A reason may have 1,024 bytes, and a UTF-16 code unit takes up to three. */
const MAX_REASON = 340;
const FIELDS = '.input :is(input, textarea)';
const UNCERTAIN =
  'It is not known whether this was saved. It is safe to try again: the same write is never ' +
  'applied twice.';

export interface DialogSubject {
  readonly edit: Edit<unknown>;
  readonly form: (field: ValueField) => DialogForm;
  /** False makes the dialog ask for another token. */
  readonly hasRight: () => boolean;
}

export class EditDialog {
  readonly #subject: DialogSubject;
  readonly #edit: Edit<unknown>;
  readonly #account: EditorAccount;
  readonly #onClosed: () => void;
  readonly #element = document.createElement('dialog');
  readonly #field = new ValueField(() => this.draw());
  readonly #closing = new AbortController();
  #isDiscarding = false;

  constructor(subject: DialogSubject, account: EditorAccount, onClosed: () => void) {
    this.#subject = subject;
    this.#edit = subject.edit;
    this.#account = account;
    this.#onClosed = onClosed;
    const element = this.#element;
    const { signal } = this.#closing;
    const dismiss = (event: Event) => {
      event.preventDefault();
      this.#dismiss();
    };
    // A browser lets a page prevent only the first `cancel`, but every Escape.
    const press = (event: KeyboardEvent) => {
      if (event.key === 'Escape' && !event.isComposing) dismiss(event);
    };
    addEventListener('keydown', press, { signal });
    // The `cancel` of a file picker bubbles up to the dialog.
    const cancel = (event: Event) => event.target === element && dismiss(event);
    element.addEventListener('cancel', cancel, { signal });
    element.addEventListener('close', () => element.showModal(), { signal });
    addEventListener('beforeunload', (event) => this.#isAtRisk && event.preventDefault(), {
      signal,
    });
    element.setAttribute('aria-labelledby', 'edit-title');
    document.body.append(element);
    this.draw();
    element.showModal();
    void this.#advance();
  }

  get #isAtRisk(): boolean {
    return this.#edit.isDirty || (this.#edit.isBusy && this.#edit.isUncertain);
  }

  draw(): void {
    const edit = this.#edit;
    if (this.#closing.signal.aborted) return;
    if (edit.result !== '') return this.#close();
    const form = this.#subject.form(this.#field);
    const { isBusy, isUncertain, problem, step } = edit;
    const { uncertainty = UNCERTAIN } = form;
    const warning = isUncertain && !isBusy ? html`<p class="warning">${uncertainty}</p>` : '';
    const submit = (event: Event) => {
      event.preventDefault();
      void this.#advance();
    };
    const signIn = signInForm(this.#account, 'Another token', () => this.#afterSignIn());
    const account = this.#account;
    const lacksRight = !this.#subject.hasRight();
    // The form for the token says why that was refused.
    const isShown = problem !== '' && problem !== account.problem;
    // The fields stay in the document during the review, and so keep their undo history.
    render(
      html`<h2 id="edit-title">${form.title}</h2>
      <div class="problems" tabindex="-1" role="alert">
        ${isShown ? html`<p class="alarm">${printable(problem)}</p>` : ''}${warning}
        ${form.news === undefined ? '' : html`<div class="news">${form.news}</div>`}</div>
      ${lacksRight ? signIn : ''}
      <form class="steps" novalidate aria-busy=${isBusy} @submit=${submit}>
        <div class="input" ?hidden=${step !== 'input'}>${step === 'loading' ? '' : form.input}</div>
        ${form.review === undefined ? '' : html`${form.review}${this.#reason()}`}
        ${this.#isDiscarding ? this.#question() : this.#buttons(form)}</form>`,
      this.#element,
    );
  }

  #reason(): TemplateResult {
    const edit = this.#edit;
    if (edit.changesNothing) return html`<p>There is nothing to change.</p>`;
    if (!edit.needsReason) return html``;
    const type = (event: Event) => {
      edit.reason = typedIn(event);
    };
    return html`<label>Reason<input name="reason" required maxlength=${MAX_REASON}
      autocomplete="off" .value=${live(edit.reason)} @input=${type}></label>`;
  }

  #buttons({ action, forward = 'Review', input, isDestructive }: DialogForm): TemplateResult {
    const edit = this.#edit;
    const isReview = edit.step === 'review';
    const label = { loading: 'Try again', input: forward, review: action }[edit.step];
    const back = () => {
      if (edit.isBusy) return;
      edit.step = 'input';
      edit.problem = '';
      this.draw();
      this.#focus();
    };
    // Between the clicks of a double click, a conflict may have put another difference in view.
    const ignoreRepeat = (event: MouseEvent) => {
      if (event.detail > 1) event.preventDefault();
    };
    // A disabled button would lose the focus.
    return html`<p class="buttons">
      <button class=${isReview && isDestructive ? 'primary destructive' : 'primary'}
        ?hidden=${isReview && edit.changesNothing} aria-disabled=${edit.isBusy}
        @click=${ignoreRepeat}>${edit.isBusy ? 'Wait…' : label}</button>
      <button type="button" ?hidden=${!isReview || input === undefined} @click=${back}>Back</button>
      <button type="button" class="cancel" @click=${() => this.#dismiss()}>Cancel</button></p>`;
  }

  #question(): TemplateResult {
    const text = this.#edit.isDirty
      ? 'Discard what you have typed?'
      : 'Stop waiting for the result?';
    return html`<p class="buttons" role="alert"><strong>${text}</strong>
      <button type="button" class="keep" @click=${() => this.#dismiss()}>Keep editing</button>
      <button type="button" class="destructive" @click=${() => this.#close()}>Discard</button></p>`;
  }

  async #advance(): Promise<void> {
    const edit = this.#edit;
    if (edit.isBusy || this.#isDiscarding) return;
    const { step } = edit;
    const area = this.#element.querySelector('textarea');
    if (step === 'input' && area !== null && this.#field.goToFault(area)) return;
    await edit.advance();
    if (this.#closing.signal.aborted || this.#isDiscarding) return;
    const isForward = edit.step !== step && step !== 'review';
    const lacksReason = step === 'review' && edit.lacksReason;
    // On a problem the focus leaves the form, so that a second Enter cannot overwrite anything.
    if (isForward || lacksReason) this.#focus();
    else if (this.#find('.problems p')) this.#find('.problems')?.focus();
  }

  #afterSignIn(): void {
    this.#edit.problem = '';
    this.draw();
    this.#focus();
  }

  /** Puts the focus on the first thing to fill in. */
  #focus(): void {
    const fields = [...this.#element.querySelectorAll<HTMLInputElement>(FIELDS)];
    const empty = fields.find(({ value }) => value === '');
    const first = this.#find('.input [data-first]') ?? empty ?? this.#find('textarea') ?? fields[0];
    const isInput = this.#edit.step === 'input';
    (
      (isInput ? first : this.#find('[name=consent], [name=reason]')) ?? this.#find('.cancel')
    )?.focus();
  }

  #find(selector: string): HTMLElement | null {
    return this.#element.querySelector(selector);
  }

  /** Closes the dialog, or asks first, or takes that question back. */
  #dismiss(): void {
    if (!this.#isDiscarding && !this.#isAtRisk) return this.#close();
    this.#isDiscarding = !this.#isDiscarding;
    this.draw();
    if (this.#isDiscarding) this.#find('.keep')?.focus();
    else this.#focus();
  }

  #close(): void {
    this.#closing.abort();
    this.#element.close();
    this.#element.remove();
    this.#onClosed();
  }
}
