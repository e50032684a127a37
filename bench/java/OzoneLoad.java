import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.util.Arrays;
import java.util.Collections;
import java.util.HashMap;
import java.util.Queue;
import java.util.Random;
import java.util.concurrent.Callable;
import java.util.concurrent.ConcurrentLinkedQueue;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.atomic.AtomicLong;
import org.apache.hadoop.hdds.client.RatisReplicationConfig;
import org.apache.hadoop.hdds.client.ReplicationConfig;
import org.apache.hadoop.hdds.conf.OzoneConfiguration;
import org.apache.hadoop.hdds.protocol.proto.HddsProtos.ReplicationFactor;
import org.apache.hadoop.ozone.client.BucketArgs;
import org.apache.hadoop.ozone.client.OzoneBucket;
import org.apache.hadoop.ozone.client.OzoneClientFactory;
import org.apache.hadoop.ozone.om.helpers.BucketLayout;

/**
 * Ozone's unchanged client library as a load program; see src/store/load-program.ts. It stays
 * running, so that neither its start-up nor its compilation is measured.
 *
 * <p>Arguments: VOLUME REPLICAS
 */
public final class OzoneLoad {
  /** The pattern is built as in src/store/content.ts. */
  private static final int PERIOD = 16_777_259;
  private static final int STRIDE = 4099;
  /** What `ozone sh key put` writes at a time. */
  private static final int CHUNK = 4 << 20;

  private final byte[] pattern = new byte[PERIOD + CHUNK];
  private final ByteBuffer directPattern = ByteBuffer.allocateDirect(pattern.length);
  private final ExecutorService threads = Executors.newCachedThreadPool();
  private final OzoneBucket bucket;
  private final ReplicationConfig replication;

  private OzoneLoad(OzoneBucket bucket, int replicas) {
    this.bucket = bucket;
    replication = RatisReplicationConfig.getInstance(ReplicationFactor.valueOf(replicas));
    new Random().nextBytes(pattern);
    System.arraycopy(pattern, 0, pattern, PERIOD, CHUNK);
    directPattern.put(pattern);
  }

  public static void main(String[] args) {
    try {
      var store = OzoneClientFactory.getRpcClient(new OzoneConfiguration()).getObjectStore();
      store.createVolume(args[0]);
      var volume = store.getVolume(args[0]);
      var flat = BucketArgs.newBuilder().setBucketLayout(BucketLayout.OBJECT_STORE).build();
      volume.createBucket("bench", flat);
      var load = new OzoneLoad(volume.getBucket("bench"), Integer.parseInt(args[1]));
      System.out.println("{\"event\":\"ready\"}");
      var input = new BufferedReader(new InputStreamReader(System.in));
      for (String line; (line = input.readLine()) != null; ) {
        System.out.println(load.run(line.split(" ")));
      }
      System.exit(0);
    } catch (Throwable failure) {
      failure.printStackTrace();
      System.err.println(failure);
      System.exit(1);
    }
  }

  private String run(String[] words) throws Exception {
    long size = Long.parseLong(words[2]);
    long count = Long.parseLong(words[4]);
    double limit = Double.parseDouble(words[5]);
    Queue<Double> taskSeconds = new ConcurrentLinkedQueue<>();
    var next = new AtomicLong();
    long started = System.nanoTime();
    Callable<Void> lane = () -> {
      for (long index; since(started) < limit && (index = next.getAndIncrement()) < count; ) {
        long before = System.nanoTime();
        transfer(words[0], words[1] + "/" + index, index * STRIDE, size);
        taskSeconds.add(since(before));
      }
      return null;
    };
    for (var done : threads.invokeAll(Collections.nCopies(Integer.parseInt(words[3]), lane))) {
      done.get();
    }
    return "{\"event\":\"done\",\"seconds\":" + since(started)
        + ",\"taskSeconds\":" + taskSeconds + "}";
  }

  private void transfer(String verb, String key, long shift, long size) throws IOException {
    if (verb.equals("read")) {
      read(key, shift, size);
    } else if (verb.equals("stream")) {
      try (var out = bucket.createStreamKey(key, size, replication, new HashMap<>())) {
        for (long at = 0; at < size; at += CHUNK) {
          out.write(directPattern.slice(start(shift + at), (int) Math.min(CHUNK, size - at)));
        }
      }
    } else {
      try (var out = bucket.createKey(key, size, replication, new HashMap<>())) {
        for (long at = 0; at < size; at += CHUNK) {
          out.write(pattern, start(shift + at), (int) Math.min(CHUNK, size - at));
        }
      }
    }
  }

  private void read(String key, long shift, long size) throws IOException {
    byte[] buffer = new byte[(int) Math.min(CHUNK, size + 1)];
    long at = 0;
    try (var in = bucket.readKey(key)) {
      for (int length; (length = in.read(buffer)) >= 0; at += length) {
        int from = start(shift + at);
        if (!Arrays.equals(buffer, 0, length, pattern, from, from + length)) {
          throw new IOException(key + " has wrong bytes after offset " + at);
        }
      }
    }
    if (at != size) {
      throw new IOException(key + " ended at " + at + ", not at " + size);
    }
  }

  private static int start(long offset) {
    return (int) (offset % PERIOD);
  }

  private static double since(long nanoTime) {
    return (System.nanoTime() - nanoTime) / 1e9;
  }
}
