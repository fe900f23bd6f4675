export { BACKUP_FOLDER, backupFolder } from './backup-folder.ts';
export {
  type BackedUpNode,
  type BackupSchedule,
  type BackupScheduleOptions,
  SCHEDULE_RULES,
  scheduleBackups,
} from './backup-schedule.ts';
export type { BackupStore } from './backup-store.ts';
