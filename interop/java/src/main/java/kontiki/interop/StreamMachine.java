package kontiki.interop;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.file.Files;
import java.nio.file.Path;
import java.nio.file.StandardCopyOption;
import java.nio.file.StandardOpenOption;
import java.util.List;
import java.util.concurrent.CompletableFuture;
import org.apache.ratis.proto.RaftProtos.LogEntryProto;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftClientRequest;
import org.apache.ratis.statemachine.TransactionContext;
import org.apache.ratis.statemachine.impl.BaseStateMachine;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.thirdparty.com.google.protobuf.UnknownFieldSet;

/**
 * Stores data streams as files, with the headers and the guarantees of Kontiki's file store: a stream is written under a temporary name, and
 * linking renames it and syncs the directory.
 */
final class StreamMachine extends BaseStateMachine {
  private static final int STREAM_FIELD = 4;

  private final Path directory;

  StreamMachine(Path directory) throws IOException {
    this.directory = Files.createDirectories(directory);
  }

  /** {@code FileStoreRequestProto} with a stream of this path and length. */
  static ByteString header(String path, long length) {
    final UnknownFieldSet stream = UnknownFieldSet.newBuilder()
        .addField(1, UnknownFieldSet.Field.newBuilder().addLengthDelimited(ByteString.copyFromUtf8(path)).build())
        .addField(2, UnknownFieldSet.Field.newBuilder().addVarint(length).build())
        .build();
    return UnknownFieldSet.newBuilder()
        .addField(STREAM_FIELD, UnknownFieldSet.Field.newBuilder().addLengthDelimited(stream.toByteString()).build())
        .build()
        .toByteString();
  }

  @Override
  public CompletableFuture<DataStream> stream(RaftClientRequest request) {
    try {
      final ByteString stream = UnknownFieldSet.parseFrom(request.getMessage().getContent()).getField(STREAM_FIELD).getLengthDelimitedList().get(0);
      final UnknownFieldSet fields = UnknownFieldSet.parseFrom(stream);
      final Path target = directory.resolve(fields.getField(1).getLengthDelimitedList().get(0).toStringUtf8());
      final List<Long> length = fields.getField(2).getVarintList();
      final Path part = directory.resolve(request.getClientId() + "_" + request.getCallId() + ".part");
      return CompletableFuture.completedFuture(new StreamedFile(target, part, length.isEmpty() ? 0 : length.get(0)));
    } catch (IOException e) {
      return CompletableFuture.failedFuture(e);
    }
  }

  @Override
  public CompletableFuture<?> link(DataStream stream, LogEntryProto entry) {
    if (!(stream instanceof StreamedFile file)) {
      return CompletableFuture.failedFuture(new IOException("the stream of entry " + entry.getIndex() + " is missing"));
    }
    try (FileChannel folder = FileChannel.open(directory)) {
      Files.move(file.part, file.target, StandardCopyOption.ATOMIC_MOVE);
      folder.force(true);
    } catch (IOException e) {
      throw new UncheckedIOException(e);
    }
    return CompletableFuture.completedFuture(null);
  }

  @Override
  public CompletableFuture<Message> applyTransaction(TransactionContext transaction) {
    final LogEntryProto entry = transaction.getLogEntry();
    updateLastAppliedTermIndex(entry.getTerm(), entry.getIndex());
    return CompletableFuture.completedFuture(Message.EMPTY);
  }

  private static final class StreamedFile implements DataStream, DataChannel {
    private final Path target;
    private final Path part;
    private final long length;
    private final FileChannel channel;

    StreamedFile(Path target, Path part, long length) throws IOException {
      this.target = target;
      this.part = part;
      this.length = length;
      this.channel = FileChannel.open(part, StandardOpenOption.CREATE, StandardOpenOption.WRITE);
    }

    @Override
    public DataChannel getDataChannel() {
      return this;
    }

    @Override
    public int write(ByteBuffer data) throws IOException {
      final int count = data.remaining();
      if (channel.position() + count > length) {
        throw new IOException("The header says " + length + " bytes, but there are more");
      }
      while (data.hasRemaining()) {
        channel.write(data);
      }
      return count;
    }

    @Override
    public void force(boolean metadata) throws IOException {
      channel.force(metadata);
    }

    @Override
    public boolean isOpen() {
      return channel.isOpen();
    }

    @Override
    public void close() throws IOException {
      channel.close();
    }

    @Override
    public CompletableFuture<?> cleanUp() {
      try {
        channel.close();
        Files.deleteIfExists(part);
        return CompletableFuture.completedFuture(null);
      } catch (IOException e) {
        return CompletableFuture.failedFuture(e);
      }
    }
  }
}
