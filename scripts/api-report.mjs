/**
 * Keeps a report of the public API, so that a review sees each change of it: one file for each
 * entry point of the package, in `packages/kontiki/api`. Needs the declarations (`npm run build`).
 *
 *   node scripts/api-report.mjs [--check]     --check compares only, and fails on a difference
 */
import { mkdirSync, mkdtempSync, readFileSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Extractor, ExtractorConfig } from '@microsoft/api-extractor';
import { REPOSITORY, report } from './lib/files.mjs';

const HOME = join(REPOSITORY, 'packages', 'kontiki');
const REPORTS = join(HOME, 'api');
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
function describe(name, declarations, temporary, isCheck) {
  const file = join(HOME, declarations);
  const config = ExtractorConfig.prepare({
    configObject: {
      projectFolder: HOME,
      mainEntryPointFilePath: file,
      newlineKind: 'lf',
      compiler: { overrideTsconfig: { compilerOptions: COMPILER_OPTIONS, files: [file] } },
      apiReport: {
        enabled: true,
        reportFileName: `${name}.api.md`,
        reportFolder: REPORTS,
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
    packageJsonFullPath: join(HOME, 'package.json'),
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
const { exports } = JSON.parse(readFileSync(join(HOME, 'package.json'), 'utf8'));
const entries = Object.entries(exports).filter(
  ([entry, { types }]) => types !== undefined && entry !== './internal',
);
const temporary = mkdtempSync(join(tmpdir(), 'kontiki-api-'));
mkdirSync(REPORTS, { recursive: true });
try {
  const problems = entries
    .map(([entry, { types }]) => [entry === '.' ? 'kontiki' : entry.slice('./'.length), types])
    .filter(([name, types]) => !describe(name, types, temporary, isCheck))
    .map(([name]) => `packages/kontiki/api/${name}.api.md: out of step, write it by npm run api`);
  report('API report', problems, `${entries.length} entry points`);
} finally {
  rmSync(temporary, { recursive: true });
}
