// A table that the catalog of a source lists, for `tables: 'all'`.

export interface CatalogEntry {
  /** The name by which the option `tables` finds it. */
  readonly name: string;
  /** Why it is not replicated, if the catalog says so. It follows the table's name. */
  readonly obstacle?: string | undefined;
}

/** The tables of this library in MariaDB, MySQL and SQLite. PostgreSQL has a schema for them. */
export const OWN_TABLES: RegExp = /^coxswain_(change|reader|cursor|rejected)$/;
