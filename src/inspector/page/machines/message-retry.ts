// Gives a dead message of the outbox new attempts.
import { printable } from '../../../errors.ts';
import type { DialogForm } from '../edit/dialog-form.ts';
import { Edit, type EditParts } from '../edit/edit.ts';
import { html } from '../html.ts';
import type { MachineApi, SeenMessage } from './machine-api.ts';
import { valueBlock } from './value-views.ts';

const UNCERTAIN =
  'It is not known whether the message was retried. Look at the list first: if it has run and ' +
  'died again, another retry runs it once more.';

export class MessageRetry extends Edit<MachineApi> {
  readonly message: SeenMessage;

  constructor(parts: EditParts<MachineApi>, message: SeenMessage) {
    super(parts);
    this.message = message;
  }

  override get isDirty(): boolean {
    return false;
  }

  override get changesNothing(): boolean {
    return false;
  }

  override get needsReason(): boolean {
    return false;
  }

  protected override load(): Promise<void> {
    return this.review();
  }

  protected override async review(): Promise<void> {
    this.step = 'review';
  }

  protected override async save(): Promise<void> {
    const answer = await this.attempt(() => this.parts.api.retry(this.message.id));
    if (answer !== undefined) this.result = 'The message is pending again.';
  }
}

export function retryForm({ message }: MessageRetry): DialogForm {
  return {
    title: `Retry the message ${printable(message.name)}`,
    action: 'Retry',
    uncertainty: UNCERTAIN,
    isDestructive: false,
    input: undefined,
    review: html`<p>Its handler runs again with this input. A retry cannot be undone.</p>
      ${valueBlock(message.value ?? message.partial ?? '', message.value !== undefined)}`,
  };
}
