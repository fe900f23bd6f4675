// A machine on a database that outlives it. The position is a part of its snapshots, as it is when
// a whole database is copied.
import { json } from 'node:stream/consumers';
import type { ApplyContext, LogPosition, SnapshotSource, StateMachine } from 'coxswain';

export interface DatabaseContent {
  readonly position: LogPosition;
  readonly commands: readonly string[];
}

export const EMPTY: DatabaseContent = { position: { index: 0, term: 0 }, commands: [] };

export class TestDatabase {
  /** What the machine sees, and what a power cut leaves. */
  written = EMPTY;
  synced = EMPTY;
  /** How often a machine has copied it, and replaced it. */
  copies = 0;
  restores = 0;

  cutPower(): void {
    this.written = this.synced;
  }

  replace(content: DatabaseContent): void {
    this.written = content;
    this.synced = content;
  }
}

export class StoredReplica implements StateMachine<string, number, void, readonly string[]> {
  readonly database: TestDatabase;

  constructor(database: TestDatabase) {
    this.database = database;
  }

  apply(command: string, { index, term }: ApplyContext): number {
    const commands = [...this.database.written.commands, command];
    this.database.written = { position: { index, term }, commands };
    return commands.length;
  }

  query(): readonly string[] {
    return this.database.written.commands;
  }

  lastApplied(): LogPosition {
    return this.database.written.position;
  }

  snapshot(): SnapshotSource {
    this.database.copies++;
    return Buffer.from(JSON.stringify(this.database.written));
  }

  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    this.database.written = (await json(chunks)) as DatabaseContent;
    this.database.restores++;
  }
}

/** Asks for shallow snapshots. */
export class SyncedReplica extends StoredReplica {
  syncApplied(): void {
    this.database.synced = this.database.written;
  }

  digest(): string {
    return this.query().join();
  }
}
