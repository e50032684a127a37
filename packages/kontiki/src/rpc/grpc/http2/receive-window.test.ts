import assert from 'node:assert/strict';
import { describe, it } from 'node:test';
import { ReceiveWindow, WindowBudget } from './receive-window.js';

const MIB = 1_024 * 1_024;

/** Receives for ten seconds over a link, and returns the window in MiB and the probes sent. */
function after(link: { mibPerSecond: number; roundTripMs: number }, options = {}) {
  const { firstRoundTripMs = link.roundTripMs, isFixed = false } = options as Record<string, never>;
  let nowMs = 0;
  const clock = { nowMs: () => nowMs, wallTimeMs: () => nowMs };
  const window = new ReceiveWindow(MIB, isFixed ? undefined : new WindowBudget(MIB), clock);
  let acknowledgedAtMs: number | undefined = firstRoundTripMs;
  let probes = 0;
  for (let step = 0; step < 100_000; step++) {
    nowMs = step / 10;
    if (acknowledgedAtMs !== undefined && nowMs >= acknowledgedAtMs) {
      acknowledgedAtMs = undefined;
      window.onAcknowledged();
    }
    const bytesPerMs = Math.min(
      (link.mibPerSecond * MIB) / 1e3,
      window.sizeBytes / link.roundTripMs,
    );
    if (!window.onReceived(bytesPerMs / 10)) continue;
    probes++;
    acknowledgedAtMs = nowMs + link.roundTripMs;
  }
  return { mib: window.sizeBytes / MIB, probes };
}

describe('a receive window', () => {
  it('stays as it is, and sends nothing, on a link with a short delay', () => {
    assert.deepEqual(after({ mibPerSecond: 1_000, roundTripMs: 0.2 }), { mib: 1, probes: 0 });
  });

  it('grows to between two and four times the bandwidth-delay product', () => {
    assert.deepEqual(after({ mibPerSecond: 100, roundTripMs: 30 }), { mib: 8, probes: 3 });
  });

  it('stops at 16 MiB', () => {
    assert.deepEqual(after({ mibPerSecond: 1_000, roundTripMs: 100 }), { mib: 16, probes: 4 });
  });

  it('does not take a slow handshake for a long link', () => {
    const link = { mibPerSecond: 1_000, roundTripMs: 0.2 };
    assert.deepEqual(after(link, { firstRoundTripMs: 500 }), { mib: 1, probes: 1 });
  });

  it('keeps a size that was set', () => {
    const link = { mibPerSecond: 100, roundTripMs: 30 };
    assert.deepEqual(after(link, { isFixed: true }), { mib: 1, probes: 0 });
  });
});
