// The names that other folders of this library use, and that are not part of the API.

export { isUrl } from '../backups/index.ts';
export { previewLines } from './archive/archive-commands.ts';
export { previewWithProgress } from './archive/preview-restore.ts';
export { runCommandLine } from './log-commands.ts';
