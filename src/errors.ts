/**
 * The code of a `CoxswainError`. A release may add codes, so give a `switch` over them a `default`.
 * Each `CoxswainError` has these fields:
 *
 * - `code` says why the call failed.
 * - `outcome` says what became of the command. `not-applied` is a promise that the command was not
 *   and never will be applied. `unknown` means that it may have been applied, or may be applied
 *   later. Only ERR_RESULT_LOST has `applied`. It is undefined when no command was involved.
 * - `retryable` says that the same call may succeed later. With the outcome `unknown`, a second
 *   call of `propose` can apply the command twice; `Session.propose` applies it once.
 *
 * Each code below says what happened, and then, for each outcome, when it has that outcome and what
 * to do. docs/reference/errors.md is generated from these comments by `npm run tool -- reference`.
 *
 * @category Main API
 */
export type ErrorCode =
  /**
   * The call has an option or an argument that is not accepted.
   *
   * - `not-applied`: The message names the option, its value and what is accepted. Correct the
   *   call. If a method of the state machine made the call and would wait for itself, make the call
   *   after that method has returned.
   */
  | 'ERR_INVALID_OPTION'
  /**
   * A schema of yours has refused the input of a call or the value of a key, or has thrown. Or the
   * call's idempotency key was used for another command or input.
   *
   * - `not-applied`: The message names each path and what is wrong there. In the process that has
   *   run the schema, `cause` is the list of its issues, or what it has thrown.
   */
  | 'ERR_INVALID_INPUT'
  /**
   * The codec could not encode the command, or could not encode or decode its result.
   *
   * - `not-applied`: The command cannot be encoded. Pass plain data, or use a codec that knows your
   *   types.
   * - `unknown`: The command was applied, but its result is lost. Do not send it again; read the
   *   state instead. Return results from `apply` that the codec can encode.
   */
  | 'ERR_COMMAND_ENCODING'
  /**
   * The encoded command is longer than `limits.maxCommandBytes`.
   *
   * - `not-applied`: Split the command, or raise the limit on every member.
   */
  | 'ERR_COMMAND_TOO_LARGE'
  /**
   * A queue or a table is full, because more is sent than the cluster can handle. The message names
   * the limit.
   *
   * - `not-applied`, retryable: Wait a moment, then send again. If it goes on, send less at a time,
   *   or raise the limit.
   */
  | 'ERR_QUEUE_FULL'
  /**
   * No leader was known before the call timed out.
   *
   * - `not-applied`, retryable: Send again. If it goes on, a majority of the voters is down or
   *   cannot reach each other: look at `status()` and at the log messages of each member. A member
   *   that knows of a split brain refuses calls at once, and the message says what to do.
   */
  | 'ERR_NO_LEADER'
  /**
   * Only the leader can do this, and this member is not the leader, or stepped down too early.
   *
   * - `not-applied`, retryable: Call the member that `leader` names. `propose` and `read` find the
   *   leader by themselves: call them again.
   */
  | 'ERR_NOT_LEADER'
  /**
   * Another change of the members is in progress.
   *
   * - `not-applied`, retryable: Wait until the other change is complete, then send again.
   */
  | 'ERR_MEMBERS_BUSY'
  /**
   * The members were changed by somebody else in the meantime.
   *
   * - `not-applied`: The membership has another version than `ifVersion`. Read `members()` again,
   *   decide again, and pass the new version.
   * - `unknown`: Only a part of the change was made, or another change has undone it. Read
   *   `members()` to see the active membership.
   */
  | 'ERR_MEMBERS_CHANGED'
  /**
   * The cluster knows this member id with another store. A member that lost its disk has forgotten
   * its votes, so it counts as a new member.
   *
   * - `not-applied`: Remove the id on the leader, then add it again. The message says how to start
   *   the member.
   * - `unknown`: This store was empty and started a second cluster of the same name. What was
   *   written to it alone is not in the real cluster. Empty the data directory, then do the same.
   */
  | 'ERR_IDENTITY_TAKEN'
  /**
   * The leader changed before the command was known to be committed. The `signal` of `whileLeader`
   * is aborted with the same code when this member can no longer be sure that it is the leader.
   *
   * - `not-applied`, retryable: The new leader committed another entry in place of the command.
   *   Send the command again.
   * - `unknown`, retryable: The leader that had the command lost its leadership, and this member
   *   cannot find out what became of the command. It may have been applied, or may be applied
   *   later. Send it again only if applying it twice does no harm. Otherwise read the state first,
   *   or propose in a session, which applies it once.
   */
  | 'ERR_LEADERSHIP_LOST'
  /**
   * The call was not answered within its `timeoutMs`.
   *
   * - `not-applied`, retryable: The command was not in any log yet. Send it again.
   * - `unknown`, retryable: The command is in a log, or on its way there, and may be applied later.
   *   Send it again only if applying it twice does no harm. Otherwise read the state first, or
   *   propose in a session, which applies it once.
   */
  | 'ERR_TIMEOUT'
  /**
   * The caller's own `signal` ended the wait.
   *
   * - `not-applied`, retryable: The command was not in any log yet, and never will be.
   * - `unknown`, retryable: The command is in a log, or on its way there, and may be applied later.
   *   Aborting a call does not take the command back.
   */
  | 'ERR_ABORTED'
  /**
   * The node, or the session, was closed.
   *
   * - `not-applied`, retryable: The node was closed before it sent the command. Send it to another
   *   member.
   * - `not-applied`: The node or session was closed before the call. Use another one.
   * - `unknown`: The command had been sent, and may be applied later. Read the state from another
   *   member before you send it again.
   */
  | 'ERR_CLOSED'
  /**
   * The session expired or was closed, and the cluster has forgotten what it knew of its commands.
   *
   * - `unknown`: Open another session. Read the state to see whether the last commands were
   *   applied.
   */
  | 'ERR_SESSION_EXPIRED'
  /**
   * The session cannot use the sequence number of this command.
   *
   * - `unknown`: The number was used before, or is too far ahead: two clients use one session, or
   *   numbers were made by hand. Use one `Session` object for each session.
   * - `not-applied`: `Session.outcome` was asked about this command before it was applied, and has
   *   ruled it out. Propose it again as a new command.
   */
  | 'ERR_SEQUENCE_REFUSED'
  /**
   * A session has retried a command that was applied, but no member at hand has its result any
   * more. A state machine with `lastApplied` keeps the effects of a command over a restart, but not
   * its result. A purge removes the results of all earlier commands, and the data in those that
   * were kept for an idempotency key.
   *
   * - `applied`: The command was applied once, in a session at `index`. Do not send it again; read
   *   the state instead.
   */
  | 'ERR_RESULT_LOST'
  /**
   * The state machine threw an error, or did not keep its contract. The node stops: with a part of
   * a command applied, its state can no longer be trusted.
   *
   * - `unknown`: `cause` is what the state machine threw, and `index` is the entry. Every member
   *   that runs the same build stops at the same entry. Correct the code, then start the members
   *   again.
   */
  | 'ERR_STATE_MACHINE'
  /**
   * The state machines of the members have diverged, although they applied the same commands:
   * `apply` is not deterministic, or memory or a disk is damaged.
   *
   * - `not-applied`, retryable: A read came to the diverged member, which is being repaired.
   *   Read from another member, or again later.
   * - `not-applied`: A membership change would remove the last member with a sound state. Retry
   *   the change when the remaining members are ready.
   * - `unknown`: The node stops, because no majority of the members agrees on a state, or because
   *   repairs did not help. Compare the machines, and look for a time, a random number or an
   *   iteration order in `apply`.
   */
  | 'ERR_DIVERGED'
  /**
   * The log has an entry that needs a newer release, of this library or of your state machine. The
   * node stops.
   *
   * - `unknown`: Start this member with the release that the other members run.
   * - `not-applied`: Only this call has failed. Its version is not active yet, or no member has the
   *   code of its machine.
   */
  | 'ERR_VERSION_UNSUPPORTED'
  /**
   * The store could not write or read. The node stops.
   *
   * - `unknown`: The message and `cause` say what the disk reported. Mend that, then start the
   *   member again: it loses nothing.
   */
  | 'ERR_STORE_FAILED'
  /**
   * The store is damaged: its contents contradict each other or a checksum.
   *
   * - no command: Run `npx coxswain log verify` on the data directory to see what is damaged. Keep
   *   the directory: "When something fails" says how the member heals, and what to do if it
   *   cannot.
   */
  | 'ERR_STORE_CORRUPT'
  /**
   * The store was written in another format, by a newer release or by another storage.
   *
   * - no command: The message says which storage or release can open the directory. `npx coxswain
   *   log convert` moves it from `LevelStorage` to `FileStorage`.
   */
  | 'ERR_STORE_FORMAT'
  /**
   * The disk is full, or almost full.
   *
   * - `not-applied`, retryable: The leader has less than `minFreeBytes` left, and no member with
   *   more room has taken over, or no majority of the voters has that much. Make room.
   * - `unknown`: A write found no room, and the node stops. Make room, then start the member again.
   */
  | 'ERR_DISK_FULL'
  /**
   * The state has reached a quota: its share of the leader's memory, or the setting `maxBytes` of a
   * `KvMachine`. Reads go on, and so do commands that make room.
   *
   * - `not-applied`, retryable: The message names the quota. Delete keys and compact their history,
   *   give the members more memory, or raise the setting. Then send again.
   */
  | 'ERR_QUOTA_EXCEEDED'
  /**
   * The store is open already, in this process or in another one.
   *
   * - no command, retryable: Close the other one first.
   */
  | 'ERR_STORE_LOCKED'
  /**
   * The store, or the member at that address, belongs to another cluster.
   *
   * - no command: Check the option `cluster`, and the data directory or the address.
   */
  | 'ERR_WRONG_CLUSTER'
  /**
   * What was asked for has been removed from the log or the history to save room.
   *
   * - no command: Read the present state, and go on from there. A `watch` begins again with
   *   `sendInitialEvents`.
   * - no command: The source of `syncTables` is another database, or has gone back. Check `from`,
   *   and pass `onLost: 'resync'` once to copy that source over the target.
   * - no command: `discardUnsent` cannot take back an old transaction. Grant its namespace again.
   */
  | 'ERR_COMPACTED'
  /**
   * A scan has lost its view: its member has stopped or cannot be reached, or the scan was not read
   * for a minute, or has taken over an hour.
   *
   * - no command, retryable: The entries so far are only a part of the map. Begin a new scan.
   */
  | 'ERR_SCAN_ENDED'
  /**
   * The leader's log contradicts an entry that is committed here. One of the two members lost data
   * that it had confirmed. The node stops.
   *
   * - `unknown`: Find out which member's disk lost writes or was put back to an older copy, and
   *   replace that member.
   */
  | 'ERR_COMMITTED_CONFLICT'
  /**
   * This library has a bug. The node stops before it can do harm.
   *
   * - `unknown`: Please report it, with the message and the trace. Then start the member again.
   */
  | 'ERR_INVARIANT'
  /**
   * Bytes from another member, or from a store, cannot be decoded. A node drops such a message, and
   * goes on.
   *
   * - no command: Check that the members run releases that work together, and that nothing else
   *   connects to their port.
   */
  | 'ERR_FRAME'
  /**
   * The transport could not be opened, or a client's URLs do not lead to a member.
   *
   * - no command: The message has the URL and its answer. Correct the URL, or the certificate.
   * - no command, retryable: Look at `cause`. Usually the port is in use, or the address is not one
   *   of this host.
   */
  | 'ERR_TRANSPORT'
  /**
   * The condition of a write does not hold: somebody else has written the key, or a lease is over.
   *
   * - `not-applied`: Read the key again, decide again, and write with its new revision.
   */
  | 'ERR_CONDITION'
  /**
   * A version of a key that came from another site is malformed.
   *
   * - no command: Ask that site for the version again. If it is malformed again, the site runs a
   *   release that does not fit, or has a bug.
   */
  | 'ERR_VERSION_RECORD'
  /**
   * A conflict resolver threw an error, took too long, or gave an answer that is not accepted.
   *
   * - no command: The conflict stays open. Correct the resolver, or resolve the conflict by hand.
   */
  | 'ERR_RESOLVER'
  /**
   * Another site refuses to exchange versions with this one, or is refused here.
   *
   * - no command: The message says why. Usually the secret is wrong, or the other site has another
   *   name than the one that was configured.
   */
  | 'ERR_PEER_REFUSED'
  /**
   * A member refuses a request over HTTP: the token is missing or unknown, or lacks the permission.
   * Or a device refuses a write that its hub has not granted.
   *
   * - `not-applied`: The message names the permission or the namespace. Use another token, or
   *   change the option `tokens` on every member. A machine that is written by hand needs an
   *   `input` schema. For a device, change its grants at the hub.
   * - `unknown`: The token lost its permissions while the client was retrying a command. Read the
   *   state to see whether the command was applied.
   */
  | 'ERR_ACCESS_DENIED'
  /**
   * A lease ended, or may have ended, before its holder gave it up. A lock that was held with it
   * may have another holder now.
   *
   * - no command: Stop what was done under the lease. To go on, take the lock again.
   */
  | 'ERR_LEASE_LOST'
  /**
   * Somebody else holds the lock.
   *
   * - `not-applied`, retryable: Try again later, or wait for the lock with `waitMs`.
   */
  | 'ERR_LOCK_HELD'
  /**
   * No node of the service can take the call.
   *
   * - `not-applied`, retryable: Send again. If it goes on, look at what the registry lists, and at
   *   the health of those nodes.
   */
  | 'ERR_NO_NODES'
  /**
   * A policy refused the call before it was made: a circuit breaker is open, or a limit is reached.
   *
   * - `not-applied`, retryable: Wait for `retryAfterMs`, if it is given, then send again.
   */
  | 'ERR_REJECTED'
  /**
   * A failed node could not be brought back: all attempts have failed.
   *
   * - no command, retryable: The message names the step that failed last, and why. Correct that, or
   *   replace the node.
   */
  | 'ERR_RECOVERY'
  /**
   * A database cannot be reached, or has refused a statement.
   *
   * - no command, retryable: The message names the database and the reason. A replication that is
   *   running tries again by itself.
   * - no command: The role, the database or its contents must be corrected first.
   */
  | 'ERR_DATABASE'
  /**
   * A table cannot be replicated as it is: it does not exist, or lacks a primary key, a column or a
   * permission. Or a row cannot be written as a key with a JSON value, or a key is no row.
   *
   * - no command: The message has the SQL statement that corrects it, or names the column.
   */
  | 'ERR_SCHEMA'
  /**
   * `caughtUp` has found that the target lacks rows of the source. The replication continues.
   *
   * - no command: Rows are rejected. The message names one, and `rejected()` lists them. Correct
   *   the target or the rows, and call again.
   * - no command: With `tables: 'all'`, a table was skipped or is new. The message has the remedy.
   */
  | 'ERR_INCOMPLETE'
  /**
   * `cutOver` has found that the application cannot move to the target yet, or a stream has found
   * that it has moved already.
   *
   * - no command, retryable: The source is still being written. Stop its writers, and call again.
   * - no command: Rows are rejected or differ. The message names one, and `rejected()` and
   *   `verify()` list the others.
   * - no command: The source is read-only for the stream as well, or the target lacks something.
   *   The message has the remedy, and `cause.findings` the names for the option `accept`.
   * - no command: The tables were cut over. Stop starting this stream, or call `clearCutOver`.
   */
  | 'ERR_CUT_OVER'
  /**
   * A newer leader, or another process, has taken over this work.
   *
   * - no command: Usually there is nothing to do. If a new cluster replaced an old one, its tokens
   *   begin again at small numbers: pass `takeOver: true` once.
   */
  | 'ERR_FENCED';

/**
 * What is known about the command of a call that failed. With `applied`, only the result was lost.
 * To ask whether a command may have taken effect, test `outcome !== 'not-applied'`.
 *
 * @category Requests and results
 */
export type Outcome = 'not-applied' | 'unknown' | 'applied';

/**
 * The optional fields of a `CoxswainError`.
 *
 * @category Requests and results
 */
export interface ErrorDetails {
  readonly outcome?: Outcome;
  readonly retryable?: boolean;
  /** The index of the command's entry, once the entry is in a log. */
  readonly index?: number;
  /** The number of a command within its session. Pass it to `Session.outcome`. */
  readonly sequence?: number | undefined;
  /** The member id of the leader, for errors that another member could avoid. */
  readonly leader?: string;
  /** How long to wait before the next attempt, in ms, if the other side said so. */
  readonly retryAfterMs?: number | undefined;
  /** The name of the unique index of a `LargeMap` that has refused a duplicate. */
  readonly uniqueIndex?: string | undefined;
  /** See `CoxswainError.original`. */
  readonly original?: unknown;
  readonly cause?: unknown;
}

/**
 * Every error that this library throws. `code` says which one; see `ErrorCode`. The message is one
 * line, in which control characters are written as escapes.
 *
 * @category Main API
 */
export class CoxswainError extends Error {
  override readonly name = 'CoxswainError';
  readonly code: ErrorCode;
  readonly retryable: boolean;
  readonly outcome: Outcome | undefined;
  readonly index: number | undefined;
  readonly sequence: number | undefined;
  readonly leader: string | undefined;
  readonly retryAfterMs: number | undefined;
  /** The name of the unique index of a `LargeMap` that has refused a duplicate. */
  declare readonly uniqueIndex?: string;
  /**
   * What a schema, a codec or a resolver has reported about a stored value: its issues, or what it
   * has thrown. That may quote the value, so this field is not enumerable, and loggers omit it.
   */
  declare readonly original?: unknown;

  constructor(code: ErrorCode, message: string, details: ErrorDetails = {}) {
    const options = details.cause === undefined ? undefined : { cause: details.cause };
    super(typeof message === 'string' ? escapeAll(message, IN_MESSAGES) : message, options);
    this.code = code;
    this.retryable = details.retryable ?? false;
    this.outcome = details.outcome;
    this.index = details.index;
    this.sequence = details.sequence;
    this.leader = details.leader;
    this.retryAfterMs = details.retryAfterMs;
    if (details.uniqueIndex !== undefined) this.uniqueIndex = details.uniqueIndex;
    if (details.original !== undefined)
      Object.defineProperty(this, 'original', { value: details.original });
  }

  /**
   * Also recognises the errors of another copy of this library, such as the one that the module in
   * `serve --machines` imports.
   *
   * @internal
   */
  static override [Symbol.hasInstance](value: unknown): boolean {
    // biome-ignore lint/complexity/noThisInStatic: subclasses inherit this method
    const { prototype } = this;
    if (Object.prototype.isPrototypeOf.call(prototype, value as object)) return true;
    if (prototype !== CoxswainError.prototype || !(value instanceof Error)) return false;
    return value.name === 'CoxswainError' && 'retryable' in value && 'outcome' in value;
  }
}

/** C0 and C1 controls, the line and paragraph separators, and all controls of text direction. */
const CONTROLS = /[\p{Cc}\u2028\u2029\p{Bidi_Control}]/gu;
/** The same without the marks of direction. Members of all releases compare some messages. */
const IN_MESSAGES = /[\p{Cc}\u2028\u2029\u202a-\u202e\u2066-\u2069]/gu;
const SHORT_FORMS: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/**
 * Writes control characters as the escapes of JSON; its own result passes through unchanged. Ids
 * and keys may hold any characters. In a message, a line break would forge a line of the log, and
 * an escape sequence would steer the terminal.
 */
export function printable(text: string): string {
  return escapeAll(text, CONTROLS);
}

function escapeAll(text: string, characters: RegExp): string {
  return text.replace(
    characters,
    (found) => SHORT_FORMS[found] ?? `\\u${found.charCodeAt(0).toString(16).padStart(4, '0')}`,
  );
}

/** True for ERR_STORE_CORRUPT. @internal */
export function isDamage(error: unknown): error is CoxswainError {
  return error instanceof CoxswainError && error.code === 'ERR_STORE_CORRUPT';
}
