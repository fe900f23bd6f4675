// Readers of what only earlier releases have written.
export { commandReader } from './command-reader.ts';
export { replayMachine } from './replay-machine.ts';
