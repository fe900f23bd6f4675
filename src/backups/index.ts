export { BACKUP_FOLDER, backupFolder, useFolderRecord } from './backup-folder.ts';
export { type NamedBackup, type NamedLog, parseBackupName, parseLogName } from './backup-name.ts';
export {
  type BackedUpNode,
  type BackupSchedule,
  type BackupScheduleOptions,
  SCHEDULE_RULES,
  Schedule,
  scheduleBackups,
} from './backup-schedule.ts';
export type { BackupObject, BackupStore } from './backup-store.ts';
export { compareStamps } from './file-order.ts';
export type { FolderRecord } from './folder-marker.ts';
export { isRefusal } from './is-refusal.ts';
export { ownerOf } from './owner-marker.ts';
export type { BackupOwner } from './retired-stores.ts';
export { requireS3Sdk } from './s3/s3-store.ts';
export { isUrl } from './s3/s3-url.ts';
export { seriesStore } from './series-prefix.ts';
