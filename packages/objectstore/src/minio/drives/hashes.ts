/** The checksums of MinIO's files. */
import { createHash } from 'node:crypto';
import { createXXHash64 } from 'hash-wasm';
import { HighwayHash, WasmHighwayHash } from 'highwayhasher';

/** MinIO's key for HighwayHash, which is the hash of the first hundred decimals of pi. */
const HIGHWAY_KEY = Buffer.from(
  '4be734fa8e238acd263e83e6bb968552040f935da39f441497e09d1322de36a0',
  'hex',
);

export type WholeFileAlgorithm = 'sha256' | 'blake2b' | 'highwayhash256';

export interface Hashes {
  /** The lower half of xxHash64, which guards the metadata. */
  ofMetadata(bytes: Uint8Array): number;
  /** HighwayHash-256, which stands before each slice of a shard. */
  ofSlice(bytes: Uint8Array): Uint8Array;
  /** Until 2019, a shard had one checksum. */
  ofFile(algorithm: WholeFileAlgorithm, chunks: AsyncIterable<Uint8Array>): Promise<Uint8Array>;
}

export async function loadHashes(): Promise<Hashes> {
  // The native one is six times as fast, and exists for the usual platforms.
  const highway = await HighwayHash.loadModule().catch(() => WasmHighwayHash.loadModule());
  const xxHash = await createXXHash64();
  return {
    ofMetadata: (bytes) => Number.parseInt(xxHash.init().update(bytes).digest().slice(8), 16),
    ofSlice: (bytes) => highway.hash256(HIGHWAY_KEY, bytes),
    async ofFile(algorithm, chunks) {
      if (algorithm !== 'highwayhash256') {
        const hash = createHash(algorithm === 'blake2b' ? 'blake2b512' : algorithm);
        for await (const chunk of chunks) hash.update(chunk);
        return hash.digest();
      }
      const hash = highway.create(HIGHWAY_KEY);
      try {
        for await (const chunk of chunks) hash.append(chunk);
      } catch (error) {
        // Only this frees the hasher, of which WebAssembly's module has few.
        hash.finalize256();
        throw error;
      }
      return hash.finalize256();
    },
  };
}
