// The names that other folders of this library use, and that are not part of the API.

export { previewLines } from './archive/archive-commands.ts';
export { runCommandLine } from './log-commands.ts';
