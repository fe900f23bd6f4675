// The paths that import and export configuration files. The member itself parses and prints them,
// so they are limited to sizes that do not hold it up. The commands have no such limits.
import type { ConfigFormat, ImportOptions, ImportResult } from '../../config/index.ts';
import { CoxswainError } from '../../errors.ts';
import type { KvProposer } from '../../kv/index.ts';
import { withoutUndefined } from '../../lib/without-undefined.ts';
import { type KeyRight, requireKey } from '../access/rights.ts';
import { badRequest, type OutgoingResponse } from '../common/index.ts';
import { type ApiExchange, readBody } from '../exchange.ts';
import { proposerOf } from '../request-proposer.ts';
import { jsonResponse } from '../responses.ts';
import { contentFields } from './contents.ts';
import {
  ifRevisionOf,
  keyOrNamespaceOf,
  NAMESPACE_ONLY,
  QueryParameters,
  withPrecondition,
} from './request-parts.ts';
import { checkLineBreaks, refuseForm } from './uploads.ts';

const MAX_FILE_BYTES = 128 * 1024;
/** Parsing YAML takes ten times as long. */
const MAX_YAML_BYTES = 32 * 1024;
const MAX_READ_BYTES = 16 * 1024 * 1024;
/** Roughly what a key takes in memory besides its name and its content. */
const KEY_BYTES = 256;
/** A preview has the contents of this many keys, within this many bytes. */
const PREVIEWED = { keys: 1000, bytes: 512 * 1024 };
const POSITIONS = /^\d+(-\d+)?(,\d+(-\d+)?)*$/;
const SWITCHES = ['overwrite', 'deleteMissing', 'force', 'dryRun', 'keepVariables'] as const;

export async function importFile(exchange: ApiExchange): Promise<OutgoingResponse> {
  const texts = ['format', 'prefix', 'document', 'reason', 'except', 'skip'];
  const parameters = new QueryParameters(exchange, [...texts, ...SWITCHES, 'preview']);
  const switches = Object.fromEntries(SWITCHES.map((name) => [name, parameters.isOn(name)]));
  const isPreview = parameters.isOn('preview');
  if (isPreview && !switches['dryRun']) throw badRequest('preview needs dryRun');
  const keys = keysOf(exchange, switches['dryRun'] ? 'read' : 'write', parameters);
  const { headers } = exchange.request;
  refuseForm(headers);
  const ifRevision = ifRevisionOf(headers);
  const skip = parameters.text('skip');
  if (skip !== undefined && (ifRevision === undefined || isPreview || !POSITIONS.test(skip))) {
    throw badRequest(
      'skip takes positions in an earlier preview, such as 0,2-5, and needs if-match',
    );
  }
  const content = await readBody(
    exchange,
    keys.format === 'yaml' ? MAX_YAML_BYTES : MAX_FILE_BYTES,
  );
  const deletes = switches['deleteMissing'] === true;
  const warnings = checkLineBreaks(headers, content, { format: keys.format, deletes });
  const hungUp = new AbortController();
  void exchange.ended.then(() => hungUp.abort());
  const options: Omit<ImportOptions, 'proposer'> = {
    ...keys,
    ...switches,
    content,
    signal: hungUp.signal,
    document: parameters.text('document'),
    except:
      parameters
        .text('except')
        ?.split(',')
        .map((start) => start.trim()) ?? [],
    reason: parameters.text('reason'),
    onWarning: (message) => void warnings.push(message),
    ...withoutUndefined({ ifRevision }),
  };
  const run = async (inTurn: ApiExchange) => {
    const withProposer = () => ({ ...options, proposer: withReadLimit(proposerOf(inTurn)) });
    if (isPreview) return preview(withProposer(), warnings);
    const { runImport } = await import('../../config/internal.ts');
    const skipped = skip === undefined ? undefined : await keysAt(skip, withProposer());
    const result = await runImport(withProposer(), { skipped });
    return jsonResponse(JSON.stringify(withWarnings(result, warnings)));
  };
  return withPrecondition(exchange.parts.files.run(exchange, run));
}

/** A URL has no room for hundreds of names. `if-match` keeps the positions valid. */
async function keysAt(positions: string, options: ImportOptions): Promise<ReadonlySet<string>> {
  const { previewImport } = await import('../../config/internal.ts');
  // The import itself reports the warnings.
  const { result } = await previewImport({ ...options, onWarning: () => undefined });
  const keys = [...result.deleted, ...result.changed, ...result.added];
  let next = 0;
  return new Set(
    positions.split(',').flatMap((range) => {
      const [first = 0, last = first] = range.split('-').map(Number);
      if (first < next || last < first) throw badRequest('the positions in skip must ascend');
      next = last + 1;
      return keys.slice(first, next);
    }),
  );
}

function withWarnings(result: ImportResult, ofFile: readonly string[]): ImportResult {
  return { ...result, warnings: [...ofFile, ...(result.warnings ?? [])] };
}

async function preview(
  options: ImportOptions,
  warnings: readonly string[],
): Promise<OutgoingResponse> {
  const { previewImport } = await import('../../config/internal.ts');
  const { result, typeChanges, writes } = await previewImport(options);
  let bytes = 0;
  const contents = writes.slice(0, PREVIEWED.keys).flatMap((write) => {
    const { content, contentType, key } = write;
    if (bytes + content.length > PREVIEWED.bytes) return [];
    bytes += content.length;
    return `${JSON.stringify({ key, contentType }).slice(0, -1)},${contentFields(content, write)}}`;
  });
  const fields = JSON.stringify({ ...withWarnings(result, warnings), typeChanges }).slice(0, -1);
  return jsonResponse(`${fields},"contents":[${contents.join(',')}]}`);
}

export async function exportFile(exchange: ApiExchange): Promise<OutgoingResponse> {
  const parameters = new QueryParameters(exchange, ['format', 'prefix', 'revision', 'nested']);
  const keys = keysOf(exchange, 'read', parameters);
  const { exportPieces } = await import('../../config/internal.ts');
  const warnings: string[] = [];
  const onWarning = (message: string) => void warnings.push(encodeURIComponent(message));
  const options = {
    ...keys,
    ...withoutUndefined({ revision: parameters.number('revision') }),
    nested: parameters.isOn('nested'),
    onWarning,
  };
  const pieces = await exchange.parts.files.run(exchange, (inTurn) =>
    exportPieces({ ...options, proposer: withReadLimit(proposerOf(inTurn)) }),
  );
  const headers = {
    'content-type': keys.format === 'json' ? 'application/json' : 'text/plain; charset=utf-8',
    ...(warnings.length > 0 && { 'coxswain-warning': warnings.join(', ') }),
  };
  return { status: 200, headers, body: Buffer.concat(pieces) };
}

function keysOf(
  exchange: ApiExchange,
  right: KeyRight,
  parameters: QueryParameters,
): { namespace: string; prefix: string; format: ConfigFormat } {
  const { key, namespace } = keyOrNamespaceOf(exchange);
  if (key !== '') throw badRequest(NAMESPACE_ONLY);
  requireKey(exchange.principal, right, namespace);
  const format = (parameters.text('format') ?? 'json') as ConfigFormat;
  return { namespace, prefix: parameters.text('prefix') ?? '', format };
}

function withReadLimit({ propose, read }: KvProposer): KvProposer {
  let total = 0;
  return {
    propose,
    async read(query, options) {
      const answer = await read(query, options);
      for (const { content, key } of answer.versions) {
        total += KEY_BYTES + key.length + (content?.length ?? 0);
      }
      if (total <= MAX_READ_BYTES) return answer;
      const message = 'the keys take over 16 MiB: name a prefix, or use the command of coxswain';
      throw new CoxswainError('ERR_COMMAND_TOO_LARGE', message, { outcome: 'not-applied' });
    },
  };
}
