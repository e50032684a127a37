import type { Driver } from './driver.js';

/** The directories of the open databases of this process, by the location of their driver. */
const directories = new Map<string, Set<string>>();

/** An operator who has named a folder for SQLite keeps it. An empty name restores the default. */
export function putTemporaryFiles(driver: Driver, directory: string): void {
  if (process.env['SQLITE_TMPDIR']) return;
  // The setting would drop the temporary triggers of a connection that is in use.
  const connection = driver.open(':memory:');
  try {
    connection.exec(`PRAGMA temp_store_directory = '${directory.replaceAll("'", "''")}'`);
  } finally {
    connection.close();
  }
}

/**
 * SQLite spills the journals of savepoints, and large sorts, into files that it deletes at once.
 * Their folder is one setting for the whole process, so it follows the latest database that is
 * still open. Call the result before `directory` is renamed or removed.
 */
export function offerDirectory(driver: Driver, directory: string): () => void {
  const offered = directories.get(driver.location) ?? new Set();
  putTemporaryFiles(driver, directory);
  directories.set(driver.location, offered.add(directory));
  return () => {
    offered.delete(directory);
    for (const next of [...[...offered].reverse(), '']) {
      try {
        return putTemporaryFiles(driver, next);
      } catch (error) {
        // A directory that cannot be written fails its own group, and not this one.
        if (next === '') throw error;
      }
    }
  };
}
