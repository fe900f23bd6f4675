// The names that other folders of this library use, and that are not part of the API.
export { exportPieces } from './export-keys.ts';
export { previewImport, runImport } from './import-keys.ts';
export type { ImportDifference } from './plan-import.ts';
