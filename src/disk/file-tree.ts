// The calls that a member needs for the files beside its store. They are not in `Files`, because
// applications implement that interface, and no store uses these calls.
import type { DiskSystem } from './system.ts';

/** The operating system as a whole data directory needs it, or a simulation of that system. */
export interface TreeSystem extends DiskSystem {
  readonly tree: FileTree;
}

/**
 * Whole files and directories. All methods fail with the system's error, which has a `code`. A
 * changed name is durable only after `Files.syncFolder`.
 */
export interface FileTree {
  exists(path: string): boolean;
  /** The files and directories in a directory, in any order. */
  entries(folder: string): readonly TreeEntry[];
  readText(path: string): Promise<string>;
  /** Creates a directory and its parents, readable for their owner only, unless they exist. */
  makeFolders(path: string): Promise<void>;
  /** Renames a file or a directory atomically. */
  move(from: string, to: string): Promise<void>;
  /** Removes a file, or a directory with its contents. The path need not exist. */
  remove(path: string): Promise<void>;
}

export interface TreeEntry {
  readonly name: string;
  isDirectory(): boolean;
}
