/** The folders at the top of a drive that MinIO has filled. */

/** MinIO's own files. */
export const MINIO_FOLDER = '.minio.sys';
/** Ours. No bucket's name begins with a dot, so MinIO passes over it. */
export const STORE_FOLDER = '.kontiki';
/** In ours, once the import is finished. */
export const FINISHED_FILE = 'minio-import.json';
