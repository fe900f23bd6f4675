// Reads the first failure from a JSON report of vitest.
import { readFileSync } from 'node:fs';

export interface FailedTest {
  readonly file: string;
  /** The full name of the test. Undefined if the file has failed outside its tests. */
  readonly test: string | undefined;
  readonly message: string;
  /** True if the test, or one of its hooks, has only run out of time. */
  readonly isTimeout: boolean;
}

interface Report {
  readonly testResults: readonly {
    readonly name: string;
    readonly message: string;
    readonly assertionResults: readonly {
      readonly status: string;
      readonly fullName: string;
      readonly failureMessages: readonly string[];
    }[];
  }[];
}

const TIMEOUT = /^\w*Error: (Test|Hook) timed out/;

/** Prefers a real failure to a timeout. Undefined if nothing failed, or there is no report. */
export function failedTest(path: string): FailedTest | undefined {
  let report: Report;
  try {
    report = JSON.parse(readFileSync(path, 'utf8'));
  } catch {
    return undefined;
  }
  const failures = report.testResults.flatMap(({ assertionResults, message, name: file }) => {
    const tests = assertionResults
      .filter(({ status }) => status === 'failed')
      .map(({ failureMessages, fullName }) => failureOf(file, fullName, failureMessages));
    return tests.length > 0 || message === '' ? tests : [failureOf(file, undefined, [message])];
  });
  return failures.find(({ isTimeout }) => !isTimeout) ?? failures[0];
}

function failureOf(file: string, test: string | undefined, texts: readonly string[]): FailedTest {
  const message = texts.find((text) => !TIMEOUT.test(text));
  return { file, test, message: message ?? 'does not end', isTimeout: message === undefined };
}
