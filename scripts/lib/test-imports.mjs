/** The `test` folders are neither type-checked nor all run by `npm test`, so an import can rot. */
import { existsSync, readFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { listFiles } from './files.mjs';

const OWN_IMPORT = /^(?:import|export|\}) (?:.* )?'((?:#src|\.\.?)\/[^']+)\.js';$/gm;

/** The imports in the `test` folder of a workspace that name no module. */
export function danglingImports(root, workspace) {
  const problems = [];
  for (const path of listFiles(root, `${workspace}/test`).filter((one) => one.endsWith('.ts'))) {
    for (const [, name] of readFileSync(join(root, path), 'utf8').matchAll(OWN_IMPORT)) {
      const base = name.startsWith('#')
        ? join(workspace, name.slice(1))
        : join(dirname(path), name);
      const source = `${base.replace('/build-test/', '/test/')}.ts`;
      if (!existsSync(join(root, source))) problems.push(`${path} -> ${name}.js: resolvable`);
    }
  }
  return problems;
}
