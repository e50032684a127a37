/** TypeScript's view of some sources, for the generators that read types. */
import { join } from 'node:path';

/** Parsing is most of the cost, so all programs of a process share the files that are unchanged. */
const parsed = new Map();

/** The compiler, and a program of `files` and what they import. */
export async function typeProgram(root, files) {
  const { default: ts } = await import('typescript');
  const system = { ...ts.sys, onUnRecoverableConfigFileDiagnostic: () => undefined };
  const config = ts.getParsedCommandLineOfConfigFile(
    join(root, 'tsconfig.verify.json'),
    {},
    system,
  );
  const options = { ...config.options, types: [] };
  const host = ts.createCompilerHost(options);
  const parse = host.getSourceFile;
  host.getSourceFile = (path, ...more) => {
    if (!parsed.has(path) || parsed.get(path)?.text !== host.readFile(path)) {
      parsed.set(path, parse(path, ...more));
    }
    return parsed.get(path);
  };
  return { ts, program: ts.createProgram(files, options, host) };
}
