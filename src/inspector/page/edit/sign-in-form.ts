// The form for the editor's token.

import { printable } from '../../../errors.ts';
import { html, type TemplateResult } from '../html.ts';
import type { EditorAccount } from './editor-account.ts';

/** People paste a token together with the first word of its header. */
export function tokenIn({ value }: HTMLInputElement): string {
  return value.trim().replace(/^bearer +/i, '');
}

export function signInForm(
  account: EditorAccount,
  label: string,
  onDone: () => void,
): TemplateResult {
  const submit = async (event: Event) => {
    event.preventDefault();
    const field = (event.target as HTMLFormElement).querySelector('input') as HTMLInputElement;
    await account.signIn(tokenIn(field));
    if (account.owner !== undefined) onDone();
  };
  // With other characters than ASCII, a browser would not send the request.
  return html`<form class="sign-in" @submit=${submit}><label>${label}
    <input type="password" autocomplete="current-password" required
      pattern=" *([Bb]earer +)?[!-~]+ *" title="A token has no spaces, and only ASCII."></label>
    <button>Sign in</button><span class="alarm" role="alert">${printable(account.problem)}</span>
  </form>`;
}
