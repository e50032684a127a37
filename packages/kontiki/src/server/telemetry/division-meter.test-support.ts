import { MetricRegistries } from '../../metrics/metric-registries.js';
import { RaftGroupId } from '../../protocol/ids.js';
import { DivisionMeter } from './division-meter.js';

/** A meter for component tests, which read its measurements from `registries`. */
export function testMeter(registries = new MetricRegistries(), nowMs = () => 0): DivisionMeter {
  const groupId = RaftGroupId.parse('02511d47-d67c-49a3-9011-abb3109a44c1');
  return new DivisionMeter(registries, 'n0', groupId, nowMs);
}
