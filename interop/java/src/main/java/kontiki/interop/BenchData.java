package kontiki.interop;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardOpenOption;
import java.util.HashMap;
import java.util.Map;
import java.util.Set;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.CompletionException;
import java.util.concurrent.ConcurrentHashMap;
import java.util.concurrent.ConcurrentNavigableMap;
import java.util.concurrent.ConcurrentSkipListMap;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.proto.RaftProtos.StateMachineLogEntryProto;
import org.apache.ratis.statemachine.StateMachine;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;

/**
 * Large values of one size in files of some entries each, checked as they are written. The newest ones stay in memory for followers, those
 * that lag read from the files. As Kontiki's machine does, it keeps all files on a disk. In a RAM file system, which is too small for a
 * long run, the files are reused in rotation.
 */
final class BenchData implements StateMachine.DataApi {
  private static final int ENTRIES_PER_FILE = 16;
  private static final int FILES_IN_MEMORY = 6;
  private static final int CACHED = 32;
  private static final int THREADS = 4;
  private static final ExecutorService WRITERS = Executors.newFixedThreadPool(THREADS, task -> {
    final Thread thread = new Thread(task, "bench-data");
    thread.setDaemon(true);
    return thread;
  });

  private final Path directory;
  private final boolean keepsAll;
  private final Map<Long, FileChannel> files = new HashMap<>();
  private final ConcurrentNavigableMap<Long, ByteString> cache = new ConcurrentSkipListMap<>();
  private final Set<FileChannel> unsynced = ConcurrentHashMap.newKeySet();
  private volatile int valueBytes;

  BenchData(Path directory) throws IOException {
    this.directory = Files.createDirectories(directory);
    keepsAll = !Files.getFileStore(directory).type().equals("tmpfs");
  }

  @Override
  public CompletableFuture<?> write(LogEntryProto entry, TransactionContext context) {
    final StateMachineLogEntryProto body = entry.getStateMachineLogEntry();
    final ByteString data = body.getStateMachineEntry().getStateMachineData();
    if (data.isEmpty()) {
      return CompletableFuture.completedFuture(null);
    }
    final long index = entry.getIndex();
    cache.put(index, data);
    cache.headMap(index - CACHED).clear();
    return CompletableFuture.runAsync(() -> {
      try {
        store(index, body.getLogData(), data);
      } catch (IOException e) {
        throw new CompletionException(e);
      }
    }, WRITERS);
  }

  private void store(long index, ByteString head, ByteString data) throws IOException {
    check(index, head, data);
    valueBytes = data.size();
    final FileChannel file = fileOf(index);
    long position = index % ENTRIES_PER_FILE * data.size();
    for (ByteBuffer part : data.asReadOnlyByteBufferList()) {
      while (part.hasRemaining()) {
        position += file.write(part, position);
      }
    }
    unsynced.add(file);
  }

  private static void check(long index, ByteString head, ByteString data) throws IOException {
    if (BenchMachine.contentCrc(data) != BenchMachine.crcIn(head)) {
      throw new IOException("entry " + index + " is damaged, or not kept any more");
    }
  }

  private synchronized FileChannel fileOf(long index) throws IOException {
    final long number = index / ENTRIES_PER_FILE;
    final long name = keepsAll ? number : number % FILES_IN_MEMORY;
    FileChannel file = files.get(name);
    if (file == null) {
      file = FileChannel.open(directory.resolve("values." + name), StandardOpenOption.CREATE, StandardOpenOption.READ, StandardOpenOption.WRITE);
      files.put(name, file);
    }
    return file;
  }

  @Override
  public CompletableFuture<ByteString> read(LogEntryProto entry, TransactionContext context) {
    final long index = entry.getIndex();
    final ByteString data = cache.get(index);
    if (data != null) {
      return CompletableFuture.completedFuture(data);
    }
    return CompletableFuture.supplyAsync(() -> {
      try {
        return load(index, entry.getStateMachineLogEntry().getLogData());
      } catch (IOException e) {
        throw new CompletionException(e);
      }
    }, WRITERS);
  }

  private ByteString load(long index, ByteString head) throws IOException {
    final FileChannel file = fileOf(index);
    final ByteBuffer bytes = ByteBuffer.allocate(valueBytes);
    final long start = index % ENTRIES_PER_FILE * valueBytes;
    while (bytes.hasRemaining()) {
      if (file.read(bytes, start + bytes.position()) < 0) {
        throw new IOException("entry " + index + " was cut short");
      }
    }
    final ByteString data = ByteString.copyFrom(bytes.flip());
    check(index, head, data);
    return data;
  }

  @Override
  public CompletableFuture<Void> flush(long index) {
    if (unsynced.isEmpty()) {
      return CompletableFuture.completedFuture(null);
    }
    return CompletableFuture.runAsync(() -> {
      try {
        for (FileChannel file : unsynced) {
          // What is written from now on needs another flush.
          unsynced.remove(file);
          file.force(false);
        }
      } catch (IOException e) {
        throw new CompletionException(e);
      }
    }, WRITERS);
  }

  @Override
  public CompletableFuture<Void> truncate(long index) {
    return CompletableFuture.completedFuture(null);
  }
}
