// Proposes a transaction to a KvMachine, and turns a refusal into an error.
import type { Proposer, WaitOptions } from '../../contracts/index.ts';
import { CoxswainError } from '../../errors.ts';
import {
  checkArgument,
  checkOptions,
  WAIT,
  withMethods,
  wrongArgument,
} from '../../lib/check-arguments.ts';
import { checkCommand } from '../commands/check-command.ts';
import type {
  KvAnswer,
  KvCommand,
  KvQuery,
  KvRefusal,
  KvResult,
  Write,
  WriteCommand,
} from '../commands/commands.ts';
import { MAX_BYTES_ADVICE } from '../commands/settings.ts';

const BYTES = '[object Uint8Array]';

const REMEDIES: Readonly<Record<string, string>> = {
  leases:
    ': each holder of a lock, each waiter and each registration has one. End some, or raise the ' +
    'setting maxLeases with `coxswain settings` or changeSettings',
  pins:
    ': unpin some versions, or raise the setting maxPins with ' +
    '`coxswain settings` or changeSettings',
};

/** A `RaftNode` whose state machine is a `KvMachine`, or a `LevelVersionStore`. */
export type KvProposer = Proposer<KvCommand, KvResult, KvQuery, KvAnswer>;

/** The result of a transaction. */
export interface WrittenTransaction {
  /** The revision of its last write. */
  readonly revision: number;
  /** The new version numbers of the keys, in the order of the writes. */
  readonly versions: readonly number[];
  /** The log index of the transaction. A read with this `atLeastIndex` sees it. */
  readonly index: number;
}

/**
 * Writes several keys together: all writes happen, or none.
 * - ERR_CONDITION: a condition does not hold, or a key or lease does not exist.
 * - ERR_QUEUE_FULL: a limit of the machine is reached.
 * - ERR_QUOTA_EXCEEDED: the keys have reached their share of the memory, or `maxBytes`.
 * - ERR_VERSION_RECORD: a received version is malformed.
 * - ERR_INVALID_OPTION: the transaction is invalid.
 */
export async function proposeWrites(
  proposer: KvProposer,
  command: Omit<KvCommand & { readonly type: 'write' }, 'type'>,
  wait: WaitOptions = {},
): Promise<WrittenTransaction> {
  checkArgument('proposeWrites: proposer', proposer, withMethods('propose'));
  checkOptions('proposeWrites', wait, WAIT);
  const checked = commandOf(command);
  checkCommand(checked);
  const { index, result } = await proposer.propose(checked, wait);
  if (!result.ok) throw refusalError(result);
  return { index, revision: result.revision, versions: result.versions ?? [] };
}

/**
 * Accepts versions as they were read, in place of writes. Only their key and content are written.
 */
function commandOf(command: Omit<WriteCommand, 'type'>): WriteCommand {
  if (typeof command !== 'object' || command === null) {
    throw wrongArgument('proposeWrites: the transaction', command, 'an object with writes');
  }
  const { writes } = command;
  const own = Array.isArray(writes) ? writes.map(writeOf) : writes;
  return { type: 'write', ...command, writes: own };
}

function writeOf(write: Write): Write {
  if (typeof write !== 'object' || write === null) return write;
  const isVersion = 'stamp' in write && 'checksum' in write && 'deleted' in write;
  if (isVersion && (write.deleted === true || isBytes(write.content))) {
    const { content, contentType, key, namespace } = write;
    if (content === undefined) return { namespace, key, delete: true };
    const type = contentType === undefined ? {} : { contentType };
    return { namespace, key, content: ownBytes(content), ...type };
  }
  const { content } = write;
  return isBytes(content) ? { ...write, content: ownBytes(content) } : write;
}

/** Accepts bytes from another realm, too, such as `node:vm` or a test runner. */
export function isBytes(value: unknown): value is Uint8Array {
  if (value instanceof Uint8Array) return true;
  return ArrayBuffer.isView(value) && Object.prototype.toString.call(value) === BYTES;
}

/** Returns a view of the bytes that is a `Uint8Array` of this realm. */
export function ownBytes(bytes: Uint8Array): Uint8Array {
  if (bytes instanceof Uint8Array) return bytes;
  const { buffer, byteLength, byteOffset }: Uint8Array = bytes;
  return new Uint8Array(buffer, byteOffset, byteLength);
}

/** The error for a command that the machine has refused. */
export function refusalError(refusal: KvRefusal): CoxswainError {
  const details = { outcome: 'not-applied' } as const;
  switch (refusal.reason) {
    case 'invalid':
      if (refusal.message.includes("has no field 'keepsLifetime'")) {
        const message = 'keepTtl needs coxswain 0.9 or later on every member: finish the upgrade';
        return new CoxswainError('ERR_VERSION_UNSUPPORTED', message, {
          ...details,
          retryable: true,
        });
      }
      return new CoxswainError('ERR_INVALID_OPTION', `refused: ${refusal.message}`, details);
    case 'malformed':
      return new CoxswainError('ERR_VERSION_RECORD', refusal.message, details);
    case 'full': {
      if (refusal.what === 'maxBytes') {
        const message = `the write would exceed the quota 'maxBytes'. ${MAX_BYTES_ADVICE}`;
        return new CoxswainError('ERR_QUOTA_EXCEEDED', message, { ...details, retryable: true });
      }
      const message = `the limit of ${refusal.what} is reached${REMEDIES[refusal.what] ?? ''}`;
      return new CoxswainError('ERR_QUEUE_FULL', message, { ...details, retryable: true });
    }
    case 'denied': {
      const message =
        `this device may not write the namespace ${JSON.stringify(refusal.namespace)}: grant it ` +
        'at the hub. To avoid this error, ask sync.mayWrite first';
      return new CoxswainError('ERR_ACCESS_DENIED', message, details);
    }
    case 'no-lease':
      return new CoxswainError('ERR_CONDITION', `lease ${refusal.lease} has ended`, details);
    case 'held': {
      const message = `another client holds the lock '${refusal.lock}'`;
      return new CoxswainError('ERR_LOCK_HELD', message, { ...details, retryable: true });
    }
    case 'limit': {
      const { limit, lock } = refusal;
      const message = `the lock '${lock}' is in use with limit ${limit}: use the same everywhere`;
      return new CoxswainError('ERR_INVALID_OPTION', message, details);
    }
    case 'not-held': {
      const message = `the lock '${refusal.lock}' is no longer held under token ${refusal.token}`;
      return new CoxswainError('ERR_CONDITION', message, details);
    }
    default: {
      const { key, namespace, reason, revision } = refusal;
      let what = `was last written at revision ${revision}: read it again, and retry`;
      if (reason === 'missing') what = 'has no such version: it was removed, or never existed';
      if (revision === 0) what = 'does not exist';
      return new CoxswainError('ERR_CONDITION', `the key ${namespace}/${key} ${what}`, details);
    }
  }
}
