// How much a source with triggers reads for one batch. A transaction arrives whole if it fits.

/** The change records in MariaDB, MySQL and SQLite, where each changed row has its own. */
export const MAX_BATCH_RECORDS = 5000;
/** The keys in PostgreSQL, where one change record can have many. */
export const MAX_BATCH_KEYS = 10_000;
/** A batch takes no further page once its rows have this many bytes. */
export const MAX_BATCH_BYTES: number = 2 * 1024 * 1024;
