// The header with which a benchmark asks its own members, which have the generated token.
import { findGenerated } from '../../src/host/generated-secrets.ts';

export function ownAuthorization(): Record<string, string> {
  return { authorization: `Bearer ${findGenerated('token')}` };
}
