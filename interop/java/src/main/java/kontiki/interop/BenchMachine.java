package kontiki.interop;

import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.concurrent.CompletableFuture;
import java.util.zip.CRC32;
import java.util.zip.CRC32C;
import java.util.zip.Checksum;
import org.apache.ratis.io.MD5Hash;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.protocol.TermIndex;
import org.apache.ratis.server.storage.FileInfo;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.statemachine.StateMachine;
import org.apache.ratis.statemachine.StateMachineStorage;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.statemachine.impl.SimpleStateMachineStorage;
import org.apache.ratis.statemachine.impl.SingleFileSnapshotInfo;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.util.LifeCycle.State;
import org.apache.ratis.util.MD5FileUtil;

/**
 * Counts values and adds up their checksums, as the state machines of the other systems do. A value that starts with 1 is large: its head of
 * {@link #HEAD_BYTES} (1, three bytes, CRC-32C of the rest) is logged, the rest is state machine data.
 */
final class BenchMachine extends BaseStateMachine {
  static final int HEAD_BYTES = 8;
  private static final int STATE_BYTES = 12;

  private final SimpleStateMachineStorage snapshots = new SimpleStateMachineStorage();
  private BenchData data;
  private long writes;
  private int checksum;

  /** What a small value adds to the state's checksum. */
  static int crc(ByteString value) {
    return checksum(new CRC32(), value);
  }

  /** What the head of a large value says of the rest. */
  static int contentCrc(ByteString content) {
    return checksum(new CRC32C(), content);
  }

  private static int checksum(Checksum sum, ByteString value) {
    for (ByteBuffer part : value.asReadOnlyByteBufferList()) {
      sum.update(part);
    }
    return (int) sum.getValue();
  }

  /** The checksum that a head carries. */
  static int crcIn(ByteString head) {
    return head.substring(4, HEAD_BYTES).asReadOnlyByteBuffer().getInt();
  }

  /** A slice of a request would retain its whole buffer for as long as the log caches the entry. */
  private static ByteString copyOf(ByteString part) {
    return ByteString.copyFrom(part.toByteArray());
  }

  private static boolean isLarge(ByteString value) {
    return value.size() >= HEAD_BYTES && value.byteAt(0) == 1;
  }

  @Override
  public void initialize(RaftServer server, RaftGroupId groupId, RaftStorage storage) throws IOException {
    super.initialize(server, groupId, storage);
    getLifeCycle().startAndTransition(() -> {
      data = new BenchData(storage.getStorageDir().getStateMachineDir().toPath());
      snapshots.init(storage);
      load(snapshots.loadLatestSnapshot());
    }, IOException.class);
  }

  @Override
  public void pause() {
    // Ratis calls this for each snapshot chunk from a leader.
    if (getLifeCycleState() != State.PAUSED) {
      getLifeCycle().transition(State.PAUSING);
      getLifeCycle().transition(State.PAUSED);
    }
  }

  @Override
  public void reinitialize() throws IOException {
    load(snapshots.loadLatestSnapshot());
    getLifeCycle().transition(State.STARTING);
    getLifeCycle().transition(State.RUNNING);
  }

  private synchronized void load(SingleFileSnapshotInfo snapshot) throws IOException {
    if (snapshot != null) {
      final ByteBuffer state = ByteBuffer.wrap(Files.readAllBytes(snapshot.getFile().getPath()));
      writes = (long) state.getDouble();
      checksum = state.getInt();
      setLastAppliedTermIndex(snapshot.getTermIndex());
    }
  }

  @Override
  public StateMachineStorage getStateMachineStorage() {
    return snapshots;
  }

  /** Ratis applies nothing meanwhile. */
  @Override
  public long takeSnapshot() throws IOException {
    final TermIndex last = getLastAppliedTermIndex();
    final Path file = snapshots.getSnapshotFile(last.getTerm(), last.getIndex()).toPath();
    Files.write(file, state().array());
    final MD5Hash digest = MD5FileUtil.computeAndSaveMd5ForFile(file.toFile());
    snapshots.updateLatestSnapshot(new SingleFileSnapshotInfo(new FileInfo(file, digest), last));
    return last.getIndex();
  }

  @Override
  public StateMachine.DataApi data() {
    return data;
  }

  @Override
  public TransactionContext startTransaction(RaftClientRequest request) {
    final ByteString content = request.getMessage().getContent();
    final TransactionContext.Builder builder = TransactionContext.newBuilder().setStateMachine(this).setClientRequest(request);
    if (isLarge(content)) {
      builder.setLogData(copyOf(content.substring(0, HEAD_BYTES))).setStateMachineData(content.substring(HEAD_BYTES));
    } else {
      builder.setLogData(copyOf(content));
    }
    return builder.build();
  }

  @Override
  public CompletableFuture<Message> applyTransaction(TransactionContext context) {
    final LogEntryProto entry = context.getLogEntry();
    final ByteString value = entry.getStateMachineLogEntry().getLogData();
    final ByteBuffer answer = ByteBuffer.allocate(Long.BYTES);
    synchronized (this) {
      writes++;
      checksum += isLarge(value) ? crcIn(value) : crc(value);
      answer.putDouble(0, writes);
    }
    updateLastAppliedTermIndex(entry.getTerm(), entry.getIndex());
    return CompletableFuture.completedFuture(Message.valueOf(ByteString.copyFrom(answer)));
  }

  private synchronized ByteBuffer state() {
    return ByteBuffer.allocate(STATE_BYTES).putDouble(writes).putInt(checksum).flip();
  }

  @Override
  public CompletableFuture<Message> query(Message request) {
    return CompletableFuture.completedFuture(Message.valueOf(ByteString.copyFrom(state())));
  }

  @Override
  public CompletableFuture<Message> queryStale(Message request, long minIndex) {
    return query(request);
  }
}
