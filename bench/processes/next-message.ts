// Waits for the answer of a child process.
import type { ChildProcess } from 'node:child_process';

export function nextMessage<T>(child: ChildProcess): Promise<T> {
  return new Promise((resolve, reject) => {
    const ended = () => reject(new Error('a member has ended by itself'));
    child.once('disconnect', ended).once('message', (message) => {
      child.off('disconnect', ended);
      resolve(message as T);
    });
  });
}
