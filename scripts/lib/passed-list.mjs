/** The record with which a long run resumes: a file with a line for each thing that has passed. */
import { appendFileSync, existsSync, readFileSync } from 'node:fs';
import { resolve } from 'node:path';

/** `.ci/full` names a file for each of its steps. Without one, nothing is recorded. */
export function passedList() {
  const named = process.env.KONTIKI_PASSED;
  // The programs that this one starts must not skip anything, or write to its record.
  delete process.env.KONTIKI_PASSED;
  const file = named && resolve(named);
  const names = new Set(file && existsSync(file) ? readFileSync(file, 'utf8').split('\n') : []);
  return {
    has: (name) => names.has(name),
    add(name) {
      if (file) appendFileSync(file, `${name}\n`);
    },
  };
}
