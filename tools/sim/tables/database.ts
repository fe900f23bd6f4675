// What the search needs from a database. Only `forLibrary` touches the library.
import type * as Databases from 'coxswain/databases';
import type { Side } from './create-schema.ts';
import type { Line } from './line.ts';
import type { Kind, ServerAction } from './plan.ts';
import type { Value } from './sql.ts';

/** The public API of the build that is searched. */
export type Library = Pick<
  typeof Databases,
  | 'clearCutOver'
  | 'fromMysql2'
  | 'fromPg'
  | 'fromSqlite'
  | 'sourceReaders'
  | 'syncTables'
  | 'syncTwoWay'
>;

export interface Address {
  readonly host: string;
  readonly port: number;
  readonly user: string;
}

export interface Session {
  /** Runs one or several statements. */
  run(sql: string): Promise<void>;
  /** Returns every value as a string; bytes are `\x` and hexadecimal digits. */
  select(sql: string): Promise<readonly (readonly Value[])[]>;
}

export interface Access {
  /** The role has the rights that the guide lists, and no others. */
  readonly isPlain: boolean;
  readonly hasOldCharset: boolean;
  /** The plain role has the rights for the binary log instead, and may not write. */
  readonly readsLog?: boolean;
}

export interface Database {
  readonly kind: Kind;
  /** Messages of the library contain it. */
  readonly name: string;
  /** It may do everything, and its time zone is UTC. */
  readonly admin: Session;
  /** Two sessions of the application, in another time zone. */
  readonly application: readonly [Session, Session];
  /** It carries all connections of the library. */
  readonly line: Line;
  /** Removes everything that the last run has left. */
  reset(): Promise<void>;
  /** Takes a logical dump. The result puts the database back to it, once. */
  dump(): Promise<() => Promise<void>>;
  /** Undefined unless the database has servers of its own. */
  readonly disturb?: ((action: ServerAction) => Promise<void>) | undefined;
  /** Gives the plain role its rights on the tables that exist now. */
  grant(side: Side): Promise<void>;
  forLibrary(library: Library, access: Access): Databases.SqlDatabase | Databases.SqliteDatabase;
  /** Whether a constraint has refused a write. */
  isViolation(error: unknown): boolean;
  /** The names of all triggers, tables and functions that contain the name of the library. */
  findInstalled(): Promise<readonly string[]>;
  close(): Promise<void>;
}

export function fieldOf(error: unknown, name: string): unknown {
  return Reflect.get(Object(error), name);
}

export function messageOf(error: unknown): string {
  return error instanceof Error ? error.message : String(error);
}
