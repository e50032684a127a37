/**
 * Keeps a report of the public API, so that a review sees each change of it: one file for each
 * entry point of each published package, in its `api`. Needs the declarations (`npm run build`).
 *
 *   node scripts/api-report.mjs [--check]     --check compares only, and fails on a difference
 */
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { Extractor, ExtractorConfig } from '@microsoft/api-extractor';
import { report } from './lib/files.mjs';
import { workspaces } from './lib/workspaces.mjs';

const SILENT = { default: { logLevel: 'none' } };
const COMPILER_OPTIONS = {
  module: 'nodenext',
  target: 'es2022',
  lib: ['ES2023', 'ESNext.Disposable'],
  types: ['node'],
  strict: true,
  skipLibCheck: true,
};

/** True when the report of an entry point is in step, or was written. */
function describe({ home, name, types }, temporary, isCheck) {
  const file = join(home, types);
  mkdirSync(join(home, 'api'), { recursive: true });
  const config = ExtractorConfig.prepare({
    configObject: {
      projectFolder: home,
      mainEntryPointFilePath: file,
      newlineKind: 'lf',
      compiler: { overrideTsconfig: { compilerOptions: COMPILER_OPTIONS, files: [file] } },
      apiReport: {
        enabled: true,
        reportFileName: `${name}.api.md`,
        reportFolder: join(home, 'api'),
        reportTempFolder: temporary,
      },
      docModel: { enabled: false },
      dtsRollup: { enabled: false },
      tsdocMetadata: { enabled: false },
      messages: {
        compilerMessageReporting: SILENT,
        extractorMessageReporting: SILENT,
        tsdocMessageReporting: SILENT,
      },
    },
    configObjectFullPath: undefined,
    packageJsonFullPath: join(home, 'package.json'),
  });
  const { apiReportChanged } = Extractor.invoke(config, {
    localBuild: !isCheck,
    messageCallback: (message) => {
      message.handled = message.logLevel !== 'error';
    },
  });
  return !isCheck || !apiReportChanged;
}

const isCheck = process.argv.includes('--check');
const entries = workspaces()
  .filter(({ manifest }) => !manifest.private)
  .flatMap(({ folder, home, manifest }) =>
    Object.entries(manifest.exports ?? {})
      .filter(([entry, { types }]) => types !== undefined && entry !== './internal')
      .map(([entry, { types }]) => {
        const name = entry === '.' ? basename(folder) : entry.slice('./'.length);
        return { folder, home, name, types };
      }),
  );
const temporary = mkdtempSync(join(tmpdir(), 'kontiki-api-'));
try {
  const problems = entries
    .filter((entry) => !describe(entry, temporary, isCheck))
    .map(({ folder, name }) => `${folder}/api/${name}.api.md: out of step, run npm run api`);
  report('API report', problems, `${entries.length} entry points`);
} finally {
  rmSync(temporary, { recursive: true });
}
