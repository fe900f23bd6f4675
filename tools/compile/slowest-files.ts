// A reporter for Vitest, which shows where the time of a run has gone.
import type { Reporter, TestModule } from 'vitest/node';

const LISTED_FILES = 20;

function secondsOf(file: TestModule): number {
  const { collectDuration, duration } = file.diagnostic();
  return (collectDuration + duration) / 1000;
}

export const slowestFiles: Reporter = {
  onTestRunEnd(files) {
    const slowest = files.toSorted((one, other) => secondsOf(other) - secondsOf(one));
    console.log('\nThe slowest files:');
    for (const file of slowest.slice(0, LISTED_FILES)) {
      const seconds = secondsOf(file).toFixed(1).padStart(7);
      console.log(`${seconds} s  ${file.relativeModuleId} (${file.project.name})`);
    }
  },
};
