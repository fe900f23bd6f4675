// Turns an error of the AWS SDK into one that says what to do, and that is safe to log.
import { CoxswainError } from '../../errors.ts';
import { isRefusal } from '../is-refusal.ts';

const CREDENTIALS = 'Check the credentials, such as AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY';
const ADVICE: readonly (readonly [cause: RegExp, advice: string])[] = [
  [/NoSuchBucket/, 'Create the bucket, or correct its name'],
  [/AccessDenied/, `${CREDENTIALS}, and their permissions for the bucket`],
  [/AccessKey|Signature|Token|Credential/, CREDENTIALS],
  [/Redirect|AuthorizationHeaderMalformed/, 'Set AWS_REGION to the region of the bucket'],
  [/RequestTimeTooSkewed/, "Correct this host's clock"],
  [/InvalidObjectState/, 'Restore the object from its archival storage class first'],
  [/ECONN|ENOTFOUND|EAI_AGAIN|Timeout|INVALID_URL/, 'Check AWS_ENDPOINT_URL and the network'],
];
const SECRETS = ['AWS_SECRET_ACCESS_KEY', 'AWS_SESSION_TOKEN'];

/** The result has no `cause`: S3 repeats the signed request, with its token, in some errors. */
export function s3Error(what: string, cause: unknown): CoxswainError {
  if (cause instanceof CoxswainError) return cause;
  const { name, code = name, message } = (cause ?? {}) as Partial<NodeJS.ErrnoException>;
  let why = `${code}: ${message}`.replace(/\/\/\S*@/g, '//').replace(/\.$/, '');
  for (const variable of SECRETS) {
    const secret = process.env[variable];
    if (secret) why = why.replaceAll(secret, `[${variable}]`);
  }
  const advice = ADVICE.find(([pattern]) => pattern.test(`${name} ${code}`))?.[1];
  const text = `could not ${what}: ${why}${advice === undefined ? '' : `. ${advice}`}`;
  return new CoxswainError('ERR_STORE_FAILED', text, { retryable: !isRefusal(cause) });
}
