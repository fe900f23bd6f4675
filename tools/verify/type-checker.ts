// Type-checks projects as `tsc -p` does, but parses each file only once for all of them.
import { resolve } from 'node:path';
import ts from 'typescript';

/** The projects must agree on the options that affect parsing, such as `target` and `module`. */
export class TypeChecker {
  readonly #parsed = new Map<string, ts.SourceFile | undefined>();

  /** Returns the errors as text, and the paths of the project's own files. */
  check(
    project: string,
    skipped: readonly string[] = [],
  ): { readonly errors: string; readonly files: readonly string[] } {
    const config = readConfig(project);
    const host = ts.createCompilerHost(config.options);
    host.jsDocParsingMode = ts.JSDocParsingMode.ParseForTypeErrors;
    const { getSourceFile } = host;
    host.getSourceFile = (path, ...rest) => {
      if (!this.#parsed.has(path)) this.#parsed.set(path, getSourceFile(path, ...rest));
      return this.#parsed.get(path);
    };
    const program = ts.createProgram(config.fileNames, config.options, host);
    const files = program.getSourceFiles().filter(({ fileName }) => !skipped.includes(fileName));
    const diagnostics = [
      ...ts.getConfigFileParsingDiagnostics(config),
      ...program.getOptionsDiagnostics(),
      ...program.getSyntacticDiagnostics(),
      ...files.flatMap((file) => program.getSemanticDiagnostics(file)),
      ...program.getGlobalDiagnostics(),
      ...(config.options.declaration ? program.getDeclarationDiagnostics() : []),
    ];
    const errors = ts.formatDiagnostics(ts.sortAndDeduplicateDiagnostics(diagnostics), host);
    return { errors, files: config.fileNames };
  }
}

function readConfig(project: string): ts.ParsedCommandLine {
  return ts.getParsedCommandLineOfConfigFile(resolve(project), undefined, {
    ...ts.sys,
    onUnRecoverableConfigFileDiagnostic({ messageText }) {
      throw new Error(ts.flattenDiagnosticMessageText(messageText, '\n'));
    },
  }) as ts.ParsedCommandLine;
}
