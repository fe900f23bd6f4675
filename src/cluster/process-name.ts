// How locks and the records of jobs name this process to an operator.
import { hostname } from 'node:os';

export function processName(): string {
  return `${hostname()} pid ${process.pid}`;
}
