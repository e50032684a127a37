export const DRIVER = process.env['SQLITE_DRIVER'] ?? 'node:sqlite';
/** The files of `drizzle-kit generate`. A release ships them beside its bundle. */
export const MIGRATIONS = new URL('./drizzle', import.meta.url);

export function required(name: string): string {
  const value = process.env[name];
  if (value === undefined) throw new Error(`set the environment variable ${name}`);
  return value;
}
