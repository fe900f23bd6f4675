// Bugs in the client, which repeats calls and moves between members.
import { fromRows, type Mutant } from '../mutant.ts';

const BATCHER = 'src/client/call-batcher.ts';
const CALL = 'src/client/remote-call.ts';
const LINK = 'src/client/cluster-link.ts';

export const CLIENT: readonly Mutant[] = fromRows('docs/guide/web-service.md', [
  [
    'repeated-call-is-a-new-one',
    'a call that is sent again gets a new sequence number, and is applied twice',
    BATCHER,
    '\n    this.#repeats.push(call);',
    '\n    this.#repeats.push(Object.assign(call, { session: undefined, mayBeApplied: false }));',
  ],
  [
    'call-repeated-in-a-new-session',
    'a command that may have been applied is sent again after its session has expired',
    BATCHER,
    "const isExpired = error.code === 'ERR_SESSION_EXPIRED';",
    "const isExpired = error.code === 'ERR_SESSION_EXPIRED';\n" +
      'if (isExpired) call.mayBeApplied = false;',
  ],
  [
    'last-attempt-decides-the-outcome',
    'a command is reported as not applied because its last attempt was refused',
    CALL,
    'this.mayBeApplied ||= error',
    'this.mayBeApplied = error',
  ],
  [
    'call-in-flight-is-not-applied',
    'a command that is aborted or closed while it is on its way is reported as not applied',
    CALL,
    '(this.mayBeApplied || this.isSent);\n    const outcome',
    'this.mayBeApplied;\n    const outcome',
  ],
  [
    'floor-passes-an-open-call',
    'the client lets the cluster forget the result of a call that it may still repeat',
    'src/client/client-session.ts',
    'if (sequence === this.#floor + 1) this.#floor++;',
    'if (sequence > this.#floor) this.#floor = sequence;',
  ],
  [
    'client-forgets-what-it-saw',
    'a member that lags behind answers with less than the client has already seen',
    LINK,
    '      index: this.#index,\n',
    '      index: 0,\n',
  ],
  [
    'client-follows-any-cluster',
    'the client takes a member of another cluster for a restored one',
    LINK,
    'if (isRecreated(birth, this.birth) || (isOther && !this.#isSuccessor(cluster, ancestors)))',
    'if (false)',
  ],
  [
    'client-stays-with-a-dead-member',
    'the client repeats its calls at the member that has failed',
    BATCHER,
    'if (hasFailed) this.#link.avoid(endpoint);',
    '',
  ],
  [
    'watch-survives-a-restore',
    'a watcher goes on in silence although the cluster was restored from a backup',
    LINK,
    'this.#listener.reset();',
    '',
  ],
  [
    'slow-watcher-skips-changes',
    'a watcher that has fallen behind reads from a window that has dropped earlier changes',
    'src/client/change-windows.ts',
    'this.from = this.#changes.at(-1)?.revision ?? this.from;',
    '',
  ],
  [
    'client-never-backs-off',
    'the client repeats requests of the same length while they time out',
    BATCHER,
    'if (session !== 0) this.#congestion.ended(',
    'if (false) this.#congestion.ended(',
  ],
]);
