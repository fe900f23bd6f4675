// The keys, as a part of `ClusterMachine`. They get every command that no other part takes.
import type { ApplyContext, OwnCommandContext, Quota } from '../../../contracts/index.ts';
import type { KvCommand, KvMachine, KvQuery } from '../../../kv/index.ts';
import type { CapturedPart, CaptureRequest, ClusterPart, RestoredPart } from './cluster-part.ts';
import type { ClusterCommand, ClusterQuery } from './commands.ts';

export class KeysPart implements ClusterPart {
  readonly inner: KvMachine;
  readonly isComparable = true;

  constructor(keys: KvMachine) {
    this.inner = keys;
  }

  get bytes(): number {
    return this.quotas().find(({ name }) => name === 'rows')?.usedBytes ?? 0;
  }

  /** This also refuses a call of a machine that is not active, as a plain `KvMachine` does. */
  apply(command: ClusterCommand, context: ApplyContext): unknown {
    return this.inner.apply(command as KvCommand, context);
  }

  query(query: ClusterQuery): unknown {
    return this.inner.query(query as KvQuery);
  }

  nextDeadlineMs(): number | undefined {
    return this.inner.nextDeadlineMs();
  }

  tick(context: ApplyContext): void {
    this.inner.tick(context);
  }

  ownCommand(context: OwnCommandContext): ClusterCommand | undefined {
    return this.inner.ownCommand(context);
  }

  quotas(): readonly Quota[] {
    return this.inner.quotas();
  }

  isAllowedOverQuota(command: ClusterCommand): boolean {
    return command.type === 'machine' || this.inner.isAllowedOverQuota(command as KvCommand);
  }

  digest(): string {
    return this.inner.digest();
  }

  snapshotObstacle(): undefined {
    return undefined;
  }

  capture({ since }: CaptureRequest): CapturedPart | undefined {
    const source = since === undefined ? this.inner.snapshot() : this.inner.changesSince(since);
    return source && { source };
  }

  restore({ chunks, isIncremental, meta }: RestoredPart): Promise<void> {
    return this.inner[isIncremental ? 'restoreChanges' : 'restore'](chunks, meta);
  }

  started(): void {
    this.inner.memberStarted();
  }

  closing(): Promise<void> | undefined {
    return this.inner.memberClosing();
  }

  ended(fault: Error | undefined): void {
    this.inner.memberEnded(fault);
  }
}
