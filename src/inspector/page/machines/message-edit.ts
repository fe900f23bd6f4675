// Retries or cancels a message of the outbox.
import { printable } from '../../../errors.ts';
import type { DialogForm } from '../edit/dialog-form.ts';
import { Edit, type EditParts } from '../edit/edit.ts';
import { html } from '../html.ts';
import type { MachineApi, SeenMessage } from './machine-api.ts';
import { valueBlock } from './value-views.ts';

export type MessageAction = 'retry' | 'cancel';

const UNCERTAIN = {
  retry:
    'It is not known whether the message was retried. Look at the list first: if it has run and ' +
    'died again, another retry runs it once more.',
  cancel: 'It is not known whether the message was cancelled. It is safe to cancel it again.',
};

export class MessageEdit extends Edit<MachineApi> {
  readonly message: SeenMessage;
  readonly action: MessageAction;

  constructor(parts: EditParts<MachineApi>, message: SeenMessage, action: MessageAction) {
    super(parts);
    this.message = message;
    this.action = action;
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
    const { action, message } = this;
    const answer = await this.attempt(() => this.parts.api.changeMessage(action, message.id));
    if (answer === undefined) return;
    if (action === 'cancel') this.result = `The ${kindOf(message)} is cancelled.`;
    else if (message.timer) this.result = 'The timer has run.';
    else if (message.threwIn) this.result = `The function ${message.threwIn} has run.`;
    else this.result = `The message is ${message.state === 'dead' ? 'pending again' : 'due now'}.`;
  }
}

export function messageForm({ action, message }: MessageEdit): DialogForm {
  const isRetry = action === 'retry';
  return {
    title: `${isRetry ? 'Retry' : 'Cancel'} the ${kindOf(message)} ${printable(message.name)}`,
    action: isRetry ? 'Retry' : `Cancel the ${kindOf(message)}`,
    uncertainty: UNCERTAIN[action],
    isDestructive: !isRetry,
    input: undefined,
    review: html`<p>${consequenceOf(action, message)}</p>
      ${valueBlock(message.value ?? message.partial ?? '', message.value !== undefined)}`,
  };
}

function kindOf({ timer }: SeenMessage): string {
  return timer ? 'timer' : 'message';
}

function consequenceOf(action: MessageAction, { threwIn, timer }: SeenMessage): string {
  if (timer) {
    const what = action === 'retry' ? 'runs again with this input' : 'is deleted, and never runs';
    return `The timer ${what}. This cannot be undone.`;
  }
  if (action === 'cancel') {
    return (
      'The message is deleted, and neither done nor failed runs. A running handler is aborted, ' +
      'but may already have had its effect. This cannot be undone.'
    );
  }
  const what = threwIn ? `Only its function ${threwIn}` : 'Its handler';
  return `${what} runs again with this input. A retry cannot be undone.`;
}
