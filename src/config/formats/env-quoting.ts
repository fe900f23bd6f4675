// Writes the assignments of a `.env` file. Deployment scripts source such files, and whoever may
// write a key chooses its value. So a value is written only in a form in which a shell runs none of
// it, and which dotenv and Docker Compose read as the same text.

/** bash evaluates the values of these as arithmetic, in which a subscript can run commands. */
const ARITHMETIC = /^(S?RANDOM|OPTIND|HISTCMD|SECONDS|LINENO|BASHPID|MAILCHECK)$/;
/** A shell expands these again later. */
const EXPANDED = /^(PS[0-4]|(BASH_)?ENV)$/;

/** Returns the value in quotes, or why there are none for it. */
export function quoteValue(name: string, value: string): { source: string } | { why: string } {
  const isRun =
    name === 'PROMPT_COMMAND' ||
    (ARITHMETIC.test(name) && !/^\d*$/.test(value)) ||
    (EXPANDED.test(name) && /[$`]/.test(value));
  if (isRun) return { why: 'a shell runs commands from the variable of this name' };
  if (/\0|\p{Surrogate}/u.test(value)) return { why: 'its value is not plain text' };
  if (value.endsWith('\\')) {
    return { why: 'Docker Compose takes the backslash at its end for an escape of the quote' };
  }
  // In double quotes, `C:\r` would be taken for a path.
  if (/^[A-Za-z]:\r/.test(value)) return { why: 'no kind of quotes preserves its value' };
  if (!/['\r]/.test(value)) return { source: `'${value}'` };
  if (!/["`\\]|\$(?!\s|$)/.test(value)) return { source: `"${value.replaceAll('\r', '\\r')}"` };
  return {
    why:
      "its value has a ' or a carriage return, so it needs double quotes, in which a shell or " +
      'Docker Compose would run or change its ", `, $ or \\',
  };
}

/** Returns why a shell cannot read an assignment as it is meant, although it runs nothing. */
export function shellTrouble(name: string, value: string): string | undefined {
  if (!/^[A-Za-z_]\w*$/.test(name)) return 'names that are not those of variables';
  return value.includes('\r') ? 'values with a carriage return' : undefined;
}
