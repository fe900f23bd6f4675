// Reads `s3://BUCKET/PREFIX`. No error repeats the URL, because people put passwords into URLs.
import { invalidArgument } from '../../lib/error-helpers.ts';

export interface S3Location {
  readonly bucket: string;
  /** Empty, or it ends with a slash. */
  readonly prefix: string;
}

/** Also true for a mistyped URL, which must not become the name of a local directory. */
export function isUrl(path: string): boolean {
  return /^\s*(s3:|s3\/\/|[a-z][a-z\d+.-]+:\/\/)/i.test(path);
}

/** Throws ERR_INVALID_OPTION. */
export function parseS3Url(url: string): S3Location {
  const refuse = (why: string) =>
    invalidArgument(`the URL of the backups ${why}; accepted: s3://BUCKET or s3://BUCKET/PREFIX`);
  if (!/^s3:\/\//i.test(url)) throw refuse('does not begin with s3://');
  const [bucket = '', ...steps] = url.slice('s3://'.length).replace(/\/$/, '').split('/');
  if (/[:@]/.test(bucket) || /[?#]/.test(url)) {
    throw refuse(
      'has credentials, a port or parameters. Set AWS_ACCESS_KEY_ID, AWS_SECRET_ACCESS_KEY and ' +
        'AWS_ENDPOINT_URL instead',
    );
  }
  if (!/^[a-z\d][\w.-]{1,253}[a-z\d]$/i.test(bucket)) throw refuse('has no valid bucket name');
  if (steps.some((step) => /^\.{0,2}$|\p{Cc}/u.test(step))) {
    throw refuse("has '//', '.', '..' or a control character in its prefix");
  }
  return { bucket, prefix: steps.map((step) => `${step}/`).join('') };
}
