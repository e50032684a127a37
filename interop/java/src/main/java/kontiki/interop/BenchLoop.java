package kontiki.interop;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import org.apache.ratis.client.RaftClient;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;

/** A closed loop: keeps requests in flight at each group, and sends the next one on each reply. Warms up first, then measures. */
final class BenchLoop {
  private static final double NANOS_PER_MS = 1e6;
  private static final int LARGE_BYTES = 64 * 1024;
  private static final int LARGE_VALUES = 16;
  private static final long PROGRESS_MS = 1_000;

  private final List<RaftClient> clients;
  private final List<BenchTally> tallies;
  private final String kind;
  private final int inFlight;
  private final int sizeBytes;
  private final long warmupNanos;
  private final long measureNanos;
  private final ByteString[] largeValues = new ByteString[LARGE_VALUES];
  private final AtomicReference<Throwable> failure = new AtomicReference<>();

  private final long startNanos = System.nanoTime();
  private long answered;
  private long reported;
  private long reportedNanos = startNanos;
  private long beginNanos = Long.MAX_VALUE;
  private boolean isDraining;
  private long endNanos = Long.MAX_VALUE;
  private long[] latencies = new long[1 << 16];
  private int count;

  BenchLoop(Command command, List<RaftClient> clients, List<BenchTally> tallies) {
    this.clients = clients;
    this.tallies = tallies;
    kind = command.get("kind");
    inFlight = (int) command.number("inFlight");
    sizeBytes = (int) command.number("sizeBytes");
    warmupNanos = command.number("warmupMs") * 1_000_000;
    measureNanos = command.number("measureMs") * 1_000_000;
    if (sizeBytes >= LARGE_BYTES) {
      // Every phase sends the same values, because Kontiki's state machine keeps a file for each distinct one.
      final Random random = new Random(sizeBytes);
      for (int i = 0; i < LARGE_VALUES; i++) {
        largeValues[i] = largeValue(random);
      }
    }
  }

  private ByteString largeValue(Random random) {
    final byte[] value = new byte[BenchMachine.HEAD_BYTES + sizeBytes];
    random.nextBytes(value);
    value[0] = 1;
    final ByteString content = UnsafeByteOperations.unsafeWrap(value);
    ByteBuffer.wrap(value).putInt(4, BenchMachine.contentCrc(content.substring(BenchMachine.HEAD_BYTES)));
    return content;
  }

  private ByteString value(long number) {
    if (sizeBytes >= LARGE_BYTES) {
      return largeValues[(int) (number % LARGE_VALUES)];
    }
    final byte[] value = new byte[sizeBytes];
    Arrays.fill(value, (byte) number);
    value[0] = 0;
    ByteBuffer.wrap(value).putInt(4, (int) number);
    return UnsafeByteOperations.unsafeWrap(value);
  }

  Map<String, Object> run() throws Exception {
    final Thread[] senders = new Thread[clients.size()];
    for (int i = 0; i < senders.length; i++) {
      final int group = i;
      senders[i] = new Thread(() -> send(group), "load-" + i);
      senders[i].start();
    }
    for (Thread sender : senders) {
      for (sender.join(PROGRESS_MS); sender.isAlive(); sender.join(PROGRESS_MS)) {
        System.out.println(Json.write(progress()));
      }
    }
    if (failure.get() != null) {
      throw new IOException("a request failed", failure.get());
    }
    return result();
  }

  private void send(int group) {
    try {
      final CountDownLatch lanes = new CountDownLatch(inFlight);
      final AtomicLong numbers = new AtomicLong();
      for (int i = 0; i < inFlight; i++) {
        sendNext(group, numbers, lanes);
      }
      lanes.await();
    } catch (InterruptedException e) {
      failure.compareAndSet(null, e);
    }
  }

  /** Each reply sends the next request itself: to wake another thread for it would cost more than the request. */
  private void sendNext(int group, AtomicLong numbers, CountDownLatch lanes) {
    final long sent = System.nanoTime();
    if (failure.get() != null || isOver(sent)) {
      lanes.countDown();
    } else {
      ask(group, numbers.getAndIncrement(), sent, () -> sendNext(group, numbers, lanes));
    }
  }

  private void ask(int group, long number, long sent, Runnable onAnswer) {
    final ByteString value = kind.equals("write") ? value(number) : ByteString.EMPTY;
    request(clients.get(group), value).whenComplete((reply, error) -> {
      if (error != null || !reply.isSuccess()) {
        failure.compareAndSet(null, error != null ? error : reply.getException());
      } else {
        if (kind.equals("write")) {
          tallies.get(group).add(sizeBytes >= LARGE_BYTES ? BenchMachine.crcIn(value) : BenchMachine.crc(value));
        }
        answered(sent);
      }
      onAnswer.run();
    });
  }

  private CompletableFuture<RaftClientReply> request(RaftClient client, ByteString value) {
    return switch (kind) {
      case "write" -> client.async().send(Message.valueOf(value));
      case "read" -> client.async().sendReadOnly(Message.EMPTY);
      default -> throw new IllegalArgumentException(kind + " is not measured here");
    };
  }

  private synchronized boolean isOver(long now) {
    if (now < endNanos) {
      return false;
    }
    // Requests that are still in flight are not counted, and neither is the CPU time they take.
    if (!isDraining) {
      BenchLoad.say("drain");
      isDraining = true;
    }
    return true;
  }

  private synchronized void answered(long sent) {
    final long now = System.nanoTime();
    answered++;
    if (beginNanos == Long.MAX_VALUE) {
      if (now - startNanos >= warmupNanos) {
        BenchLoad.say("measure");
        beginNanos = System.nanoTime();
        endNanos = beginNanos + measureNanos;
      }
      return;
    }
    if (!isOver(now) && now >= beginNanos) {
      if (count == latencies.length) {
        latencies = Arrays.copyOf(latencies, 2 * count);
      }
      latencies[count++] = now - sent;
    }
  }

  /** Replies per second since the last call. */
  private synchronized Map<String, Object> progress() {
    final long now = System.nanoTime();
    final double perSecond = (answered - reported) * 1e9 / (now - reportedNanos);
    reported = answered;
    reportedNanos = now;
    return Json.object("event", "progress", "perSecond", perSecond);
  }

  private synchronized Map<String, Object> result() throws IOException {
    if (count == 0) {
      throw new IOException("nothing was answered in the time that was measured");
    }
    final long[] sorted = Arrays.copyOf(latencies, count);
    Arrays.sort(sorted);
    return Json.object(
        "event", "result",
        "count", count,
        "seconds", measureNanos / 1e9,
        "p50", at(sorted, 0.5),
        "p99", at(sorted, 0.99),
        "p999", at(sorted, 0.999),
        "max", sorted[count - 1] / NANOS_PER_MS);
  }

  private static double at(long[] sorted, double share) {
    return sorted[Math.min(sorted.length - 1, (int) (share * sorted.length))] / NANOS_PER_MS;
  }
}
