// Spring's profile expressions, such as `prod & (eu | us)` and `!test`.
import { checkDepth, LineError } from './tree.ts';

const TOKENS = /[()&|!]|[^()&|!]+/g;
const OPERATOR = /^[()&|!]$/;

function tokensOf(expression: string): string[] {
  return (expression.match(TOKENS) ?? []).map((token) => token.trim()).filter(Boolean);
}

export function profilesIn(expression: string): readonly string[] {
  return tokensOf(expression).filter((token) => !OPERATOR.test(token));
}

/** Throws a `LineError` if it is malformed. As in Spring, `&` and `|` mix only in parentheses. */
export function matches(expression: string, active: ReadonlySet<string>, line: number): boolean {
  const tokens = tokensOf(expression).reverse();
  const malformed = () =>
    new LineError(line, "the profile expression is malformed; write one like 'a & (b | !c)'");
  const operand = (depth: number): boolean => {
    checkDepth(depth, line);
    const token = tokens.pop();
    if (token === '!') return !operand(depth + 1);
    if (token === '(') {
      const value = sequence(depth + 1);
      if (tokens.pop() !== ')') throw malformed();
      return value;
    }
    if (token === undefined || OPERATOR.test(token)) throw malformed();
    return active.has(token);
  };
  const sequence = (depth: number): boolean => {
    const values = [operand(depth)];
    const operator = tokens.at(-1);
    if (operator !== '&' && operator !== '|') return values.includes(true);
    while (tokens.at(-1) === operator) {
      tokens.pop();
      values.push(operand(depth));
    }
    return operator === '&' ? !values.includes(false) : values.includes(true);
  };
  const value = sequence(0);
  if (tokens.length > 0) throw malformed();
  return value;
}
