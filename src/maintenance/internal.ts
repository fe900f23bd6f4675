// The names that other folders of this library use, and that are not part of the API.

export { isUrl } from '../backups/index.ts';
export { previewWithProgress } from './archive/preview-restore.ts';
export { archiveAt, memberFolder } from './folder.ts';
