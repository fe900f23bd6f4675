// A runtime, framework or tool in which the package is tried.
import type { Project } from './project.ts';
import type { Service } from './service.ts';

export interface Host {
  /** Selects the host on the command line. */
  readonly name: string;
  /** Its row in the table of `docs/guide/platforms.md`. */
  readonly title: string;
  /** A program that must be on the PATH. Without it, the host is skipped. */
  readonly needs?: string;
  /** Rejects if the package does not work there. */
  run(project: Project, service: Service): Promise<void>;
}
