// The command `token`.

import { ensureGenerated, findGenerated } from '../../host/index.ts';
import { type CliCommand, CommandUsageError, type Invocation } from '../argument-parser/index.ts';

const NOTES = `A member without --token or --tokens accepts this token, which is kept in
~/.coxswain/token. Commands and workers of the same user send it by themselves, but only to
loopback addresses. The inspector asks for it, and curl sends it like this:

  curl -H "authorization: Bearer $(npx coxswain token)" http://127.0.0.1:7480/v1/status

To replace it, delete that file and restart the members.`;

export const token: CliCommand = {
  takes: '',
  summary: "prints this user's generated token, for the inspector and for curl",
  flags: {},
  notes: NOTES,
  run(call) {
    const name = ownTokensIn(call.terminal.env);
    if (name !== undefined) {
      throw new CommandUsageError(
        `a member with these variables accepts no generated token, because ${name} is set. ` +
          'Use a token from there',
      );
    }
    const generated = ensureGenerated('token');
    return call.report({ token: generated }, generated);
  },
};

/** Commands and workers also have COXSWAIN_TOKEN, so that one counts only beside COXSWAIN_DATA. */
function ownTokensIn(env: Invocation['terminal']['env']): string | undefined {
  const textOf = (name: string) => env[name]?.trim();
  if (textOf('COXSWAIN_TOKENS')) return 'COXSWAIN_TOKENS';
  if (!textOf('COXSWAIN_DATA')) return undefined;
  if (textOf('COXSWAIN_TOKEN_FILE')) return 'COXSWAIN_TOKEN_FILE';
  const own = textOf('COXSWAIN_TOKEN');
  return own && own !== findGenerated('token') ? 'COXSWAIN_TOKEN' : undefined;
}
