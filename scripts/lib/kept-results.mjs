import { existsSync, mkdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';

/** The suites of test files that passed. Each set of Ratis releases has a folder of its own. */
export class KeptResults {
  #directory;

  constructor(directory, ratisVersions) {
    this.#directory = join(directory, `ratis-${ratisVersions.join('-')}`);
  }

  /** `{ time, suites }`, or undefined if the file has not passed. */
  read(name) {
    const path = this.#pathOf(name);
    return existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : undefined;
  }

  write(name, suites) {
    const path = this.#pathOf(name);
    mkdirSync(dirname(path), { recursive: true });
    writeFileSync(`${path}.tmp`, JSON.stringify({ time: new Date().toISOString(), suites }));
    renameSync(`${path}.tmp`, path);
  }

  forget(name) {
    rmSync(this.#pathOf(name), { force: true });
  }

  #pathOf(name) {
    return join(this.#directory, `${name}.json`);
  }
}
