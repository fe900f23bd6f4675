// What a check returns, and how findings are sorted and printed.

export interface Finding {
  readonly path: string;
  readonly line: number;
  readonly rule: string;
  readonly message: string;
  /** A warning is printed, but does not fail the check. */
  readonly isWarning?: boolean;
}

export function sortFindings(findings: readonly Finding[]): readonly Finding[] {
  return [...findings].sort(
    (a, b) =>
      compareText(a.path, b.path) ||
      a.line - b.line ||
      compareText(a.rule, b.rule) ||
      compareText(a.message, b.message),
  );
}

export function formatFinding({ path, line, rule, message, isWarning }: Finding): string {
  return `${path}:${line}: ${isWarning ? 'warning: ' : ''}${rule}: ${message}`;
}

function compareText(a: string, b: string): number {
  if (a === b) return 0;
  return a < b ? -1 : 1;
}
