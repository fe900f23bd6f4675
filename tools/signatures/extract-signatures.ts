// Lets API Extractor report the public signatures of a built package.
//
// API Extractor takes one entry point. A report for each one would repeat most types many times, so
// a temporary module exports each entry point as a namespace. The report then has every declaration
// once, and lists the names that each entry point exports.
import { mkdtempSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join, relative } from 'node:path';
import { Extractor, ExtractorConfig, ExtractorLogLevel } from '@microsoft/api-extractor';

interface Manifest {
  readonly name: string;
  readonly exports: Readonly<Record<string, { readonly types?: string }>>;
}

const IGNORED = { default: { logLevel: ExtractorLogLevel.None } };

export function extractSignatures(root: string): string {
  const folder = mkdtempSync(join(tmpdir(), 'coxswain-signatures-'));
  try {
    const entry = join(folder, 'index.d.mts');
    writeFileSync(entry, joinEntryPoints(root, folder));
    const { succeeded } = Extractor.invoke(configOf(root, folder, entry), {
      localBuild: true,
      messageCallback(message) {
        message.handled = message.logLevel !== ExtractorLogLevel.Error;
      },
    });
    if (!succeeded) throw new Error('API Extractor has failed');
    // Whether a declaration has a comment is not a part of its signature.
    return readFileSync(join(folder, 'all.api.md'), 'utf8')
      .replaceAll(' (undocumented)', '')
      .replace(/^ *\/\/( @public)?\n/gm, '');
  } finally {
    rmSync(folder, { recursive: true, force: true });
  }
}

function joinEntryPoints(root: string, folder: string): string {
  const { exports, name }: Manifest = JSON.parse(readFileSync(join(root, 'package.json'), 'utf8'));
  const lines = Object.entries(exports).flatMap(([subpath, { types }]) => {
    if (types === undefined) return [];
    const namespace = join(name, subpath).replace(/\W/g, '_');
    const path = relative(folder, join(root, types)).replace(/\.d\.ts$/, '.js');
    return `import * as ${namespace} from ${JSON.stringify(path)};\nexport { ${namespace} };\n`;
  });
  return lines.join('');
}

function configOf(root: string, folder: string, entry: string): ExtractorConfig {
  return ExtractorConfig.prepare({
    configObjectFullPath: undefined,
    packageJsonFullPath: join(root, 'package.json'),
    configObject: {
      projectFolder: root,
      mainEntryPointFilePath: entry,
      newlineKind: 'lf',
      compiler: { overrideTsconfig: { extends: './tsconfig.json', files: [entry], include: [] } },
      apiReport: {
        enabled: true,
        includeForgottenExports: true,
        reportFileName: 'all',
        reportFolder: folder,
        reportTempFolder: folder,
      },
      messages: {
        compilerMessageReporting: { default: { logLevel: ExtractorLogLevel.Error } },
        extractorMessageReporting: IGNORED,
        tsdocMessageReporting: IGNORED,
      },
    },
  });
}
