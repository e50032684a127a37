import { crc32c } from 'kontiki/internal';
import { bestRate, type MicroMeasurement } from './measurement.js';

/** Bytes processed between two clock readings, whatever the record size. */
const ROUND_BYTES = 1 << 22;

/** The checksum of log records, for small and large ones. */
export function measureChecksum(durationMs: number): MicroMeasurement[] {
  return [128, 4_096, 1 << 20].map((bytes) => {
    const record = new Uint8Array(bytes).fill(0x5a);
    const value = bestRate(durationMs, () => {
      for (let done = 0; done < ROUND_BYTES; done += bytes) crc32c(record);
      return ROUND_BYTES / 1e6;
    });
    return { name: `crc32c-${bytes}`, unit: 'MB/s', value };
  });
}
