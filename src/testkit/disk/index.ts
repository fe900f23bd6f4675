export type { DiskCall, DiskHook } from './process.ts';
export {
  type Content,
  SimulatedDisk,
  type SimulatedDiskOptions,
} from './simulated-disk.ts';
export { systemError } from './simulated-volume.ts';
