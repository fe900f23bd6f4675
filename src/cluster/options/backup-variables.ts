// This is apart from `check-backups.ts`, so that the command line need not load the backups.

/** The variable for each field of the option `backups`. */
export const BACKUP_VARIABLES: Readonly<
  Record<'folder' | 'everyMs' | 'keep' | 'logEveryMs', string>
> = {
  folder: 'COXSWAIN_BACKUP_FOLDER',
  everyMs: 'COXSWAIN_BACKUP_EVERY_MS',
  keep: 'COXSWAIN_BACKUP_KEEP',
  logEveryMs: 'COXSWAIN_BACKUP_LOG_EVERY_MS',
};
