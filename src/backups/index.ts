export { BACKUP_FOLDER, backupFolder } from './backup-folder.ts';
export { type NamedLog, parseBackupName, parseLogName } from './backup-name.ts';
export {
  type BackedUpNode,
  type BackupSchedule,
  type BackupScheduleOptions,
  SCHEDULE_RULES,
  Schedule,
  scheduleBackups,
} from './backup-schedule.ts';
export type { BackupStore } from './backup-store.ts';
