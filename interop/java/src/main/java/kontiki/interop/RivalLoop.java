package kontiki.interop;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.List;
import java.util.Map;
import java.util.Random;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CountDownLatch;
import java.util.concurrent.Semaphore;
import java.util.concurrent.atomic.AtomicLong;
import java.util.concurrent.atomic.AtomicReference;
import java.util.concurrent.locks.LockSupport;
import org.apache.ratis.client.RaftClient;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.UnsafeByteOperations;

/** Keeps requests under way at each group: every answer makes room for the next one. Warms up first, then measures. */
final class RivalLoop {
  private static final double NANOS_PER_MS = 1e6;
  private static final int LARGE_BYTES = 64 * 1024;
  private static final int LARGE_VALUES = 16;
  /** What an open loop may have under way, which only a server that hangs will reach. */
  private static final int OPEN_LOOP_IN_FLIGHT = 100_000;
  private static final long PROGRESS_MS = 1_000;
  private static final long LEAST_PAUSE_NANOS = 500_000;

  private final List<RaftClient> clients;
  private final List<RivalTally> tallies;
  /** For reads that do not go to the leader. */
  private final RaftPeerId follower;
  private final String kind;
  private final int inFlight;
  private final int sizeBytes;
  private final long leastWarmup;
  private final long warmupNanos;
  private final long measureNanos;
  /** Requests a second that are due at each group; 0 for a closed loop. */
  private final long rate;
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
  private int answeredInTime;

  RivalLoop(Command command, List<RaftClient> clients, List<RivalTally> tallies, RaftPeerId follower) {
    this.clients = clients;
    this.tallies = tallies;
    this.follower = follower;
    kind = command.get("kind");
    inFlight = (int) command.number("inFlight");
    sizeBytes = (int) command.number("sizeBytes");
    leastWarmup = command.number("leastWarmup");
    warmupNanos = command.number("warmupMs") * 1_000_000;
    measureNanos = command.number("measureMs") * 1_000_000;
    rate = command.has("rate") ? command.number("rate") / clients.size() : 0;
    if (sizeBytes >= LARGE_BYTES) {
      final Random random = new Random();
      for (int i = 0; i < LARGE_VALUES; i++) {
        largeValues[i] = largeValue(random);
      }
    }
  }

  private ByteString largeValue(Random random) {
    final byte[] value = new byte[RivalMachine.HEAD_BYTES + sizeBytes];
    random.nextBytes(value);
    value[0] = 1;
    final ByteString content = UnsafeByteOperations.unsafeWrap(value);
    ByteBuffer.wrap(value).putInt(4, RivalMachine.contentCrc(content.substring(RivalMachine.HEAD_BYTES)));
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
      if (rate > 0) {
        sendWhenDue(group);
      } else {
        final CountDownLatch lanes = new CountDownLatch(inFlight);
        final AtomicLong numbers = new AtomicLong();
        for (int i = 0; i < inFlight; i++) {
          sendNext(group, numbers, lanes);
        }
        lanes.await();
      }
    } catch (InterruptedException e) {
      failure.compareAndSet(null, e);
    }
  }

  /** Each answer sends the next request itself: to wake another thread for it would cost more than the request. */
  private void sendNext(int group, AtomicLong numbers, CountDownLatch lanes) {
    final long sent = System.nanoTime();
    if (failure.get() != null || isOver(sent)) {
      lanes.countDown();
    } else {
      ask(group, numbers.getAndIncrement(), sent, () -> sendNext(group, numbers, lanes));
    }
  }

  private void sendWhenDue(int group) throws InterruptedException {
    final Semaphore room = new Semaphore(OPEN_LOOP_IN_FLIGHT);
    for (long number = 0; failure.get() == null; number++) {
      final long due = sleepUntilDue(number);
      if (isOver(due)) {
        break;
      }
      room.acquire();
      ask(group, number, due, room::release);
    }
    room.acquire(OPEN_LOOP_IN_FLIGHT);
  }

  private void ask(int group, long number, long sent, Runnable onAnswer) {
    final ByteString value = kind.equals("write") ? value(number) : ByteString.EMPTY;
    request(clients.get(group), value).whenComplete((reply, error) -> {
      if (error != null || !reply.isSuccess()) {
        failure.compareAndSet(null, error != null ? error : reply.getException());
      } else {
        if (kind.equals("write")) {
          tallies.get(group).add(sizeBytes >= LARGE_BYTES ? RivalMachine.crcIn(value) : RivalMachine.crc(value));
        }
        answered(sent);
      }
      onAnswer.run();
    });
  }

  /** Returns when a request is due, from which on its latency counts, though it may go out late. */
  private long sleepUntilDue(long number) {
    final long due = startNanos + number * 1_000_000_000 / rate;
    // To sleep would take a millisecond at least. What is due within a pause goes out together, as with the other clients.
    for (long now = System.nanoTime(); now < due; now = System.nanoTime()) {
      LockSupport.parkNanos(Math.max(LEAST_PAUSE_NANOS, due - now));
    }
    return due;
  }

  private CompletableFuture<RaftClientReply> request(RaftClient client, ByteString value) {
    return switch (kind) {
      case "write" -> client.async().send(Message.valueOf(value));
      case "read" -> client.async().sendReadOnly(Message.EMPTY);
      case "followerRead" -> client.async().sendReadOnly(Message.EMPTY, follower);
      case "staleRead" -> client.async().sendStaleRead(Message.EMPTY, 0, follower);
      default -> throw new IllegalArgumentException(kind + " is not measured here");
    };
  }

  private synchronized boolean isOver(long now) {
    if (now < endNanos) {
      return false;
    }
    // What the servers use for requests that are still under way does not count, as those do not.
    if (!isDraining) {
      RivalLoad.say("drain");
      isDraining = true;
    }
    return true;
  }

  private synchronized void answered(long sent) {
    final long now = System.nanoTime();
    // An open loop is charged with every request that was due, however late its answer is.
    final long counted = rate > 0 ? sent : now;
    answered++;
    if (beginNanos == Long.MAX_VALUE) {
      if (answered >= leastWarmup && now - startNanos >= warmupNanos) {
        RivalLoad.say("measure");
        beginNanos = System.nanoTime();
        endNanos = beginNanos + measureNanos;
      }
      return;
    }
    // Who cannot keep up answers fewer than are due.
    if (!isOver(now)) {
      answeredInTime++;
    }
    if (counted >= beginNanos && counted < endNanos) {
      if (count == latencies.length) {
        latencies = Arrays.copyOf(latencies, 2 * count);
      }
      latencies[count++] = now - sent;
    }
  }

  /** Answers a second since it was last asked. */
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
        "count", answeredInTime,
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
