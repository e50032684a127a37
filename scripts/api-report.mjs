/**
 * Keeps a report of the public API, so that a review sees each change of it: one file for each
 * entry point of each published package, in its `api`. Needs the declarations (`npm run build`).
 * Also fails when a public signature names a type that is not exported.
 *
 *   node scripts/api-report.mjs [--check]     --check compares only, and fails on a difference
 */
import { execFileSync } from 'node:child_process';
import { mkdirSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { basename, join } from 'node:path';
import { Extractor, ExtractorConfig } from '@microsoft/api-extractor';
import { REPOSITORY, report } from './lib/files.mjs';
import { workspaces } from './lib/workspaces.mjs';

const PUBLIC_ONLY = 'build-public';
const SILENT = { default: { logLevel: 'none' } };
const COMPILER_OPTIONS = {
  module: 'nodenext',
  target: 'es2022',
  lib: ['ES2023', 'ESNext.Disposable'],
  types: ['node'],
  strict: true,
  skipLibCheck: true,
};

/** Runs API Extractor on one declaration file. */
function extract(home, file, apiReport, options) {
  const config = ExtractorConfig.prepare({
    configObject: {
      projectFolder: home,
      mainEntryPointFilePath: file,
      newlineKind: 'lf',
      compiler: { overrideTsconfig: { compilerOptions: COMPILER_OPTIONS, files: [file] } },
      apiReport,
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
  return Extractor.invoke(config, options);
}

/** True when the report of an entry point is up to date, or was written. */
function describe({ home, name, types }, temporary, isCheck) {
  mkdirSync(join(home, 'api'), { recursive: true });
  const apiReport = {
    enabled: true,
    reportFileName: `${name}.api.md`,
    reportFolder: join(home, 'api'),
    reportTempFolder: temporary,
  };
  const { apiReportChanged } = extract(home, join(home, types), apiReport, {
    localBuild: !isCheck,
    messageCallback: (message) => {
      message.handled = message.logLevel !== 'error';
    },
  });
  return !isCheck || !apiReportChanged;
}

/** Writes a package's declarations without the members that are marked as internal. */
function declareWithoutInternals(home) {
  const compiler = join(REPOSITORY, 'node_modules/@typescript/native/bin/tsc');
  const project = ['-p', join(home, 'tsconfig.build.json'), '--outDir', join(home, PUBLIC_ONLY)];
  const options = ['--emitDeclarationOnly', '--stripInternal', '--noCheck'];
  const once = ['--incremental', 'false', '--tsBuildInfoFile', 'null'];
  execFileSync(process.execPath, [compiler, ...project, ...options, ...once], { stdio: 'inherit' });
}

/**
 * The types that a public signature of an entry point names, and that neither it nor the package's
 * main entry point exports (`ae-forgotten-export`).
 */
function forgottenExports({ home, types }) {
  // An entry that also exports the main one, whose names count as exported.
  const file = join(home, PUBLIC_ONLY, 'surface.d.ts');
  const module = types.replace('./dist/', './').replace(/\.d\.ts$/, '.js');
  writeFileSync(file, `export * from '${module}';\nexport * as main from './index.js';\n`);
  const forgotten = [];
  extract(
    home,
    file,
    { enabled: false },
    {
      messageCallback: (message) => {
        if (message.messageId === 'ae-forgotten-export') forgotten.push(message.text);
        message.handled = message.logLevel !== 'error';
      },
    },
  );
  return forgotten;
}

const isCheck = process.argv.includes('--check');
const entries = workspaces()
  .filter(({ manifest }) => !manifest.private)
  .flatMap(({ folder, home, manifest }) =>
    Object.entries(manifest.exports ?? {})
      .filter(([entry, { types }]) => types !== undefined && !entry.startsWith('./internal'))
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
  for (const home of new Set(entries.map((entry) => entry.home))) declareWithoutInternals(home);
  for (const entry of entries) {
    const advice = 'export it, or mark the member that uses it as internal';
    problems.push(...forgottenExports(entry).map((text) => `${entry.name}: ${text}: ${advice}`));
  }
  report('API report', problems, `${entries.length} entry points`);
} finally {
  rmSync(temporary, { recursive: true });
  for (const { home } of entries) rmSync(join(home, PUBLIC_ONLY), { recursive: true, force: true });
}
