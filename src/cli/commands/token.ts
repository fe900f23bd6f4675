// The command `token`.

import { ensureGenerated } from '../../host/index.ts';
import type { CliCommand } from '../argument-parser/index.ts';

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
    const generated = ensureGenerated('token');
    return call.report({ token: generated }, generated);
  },
};
