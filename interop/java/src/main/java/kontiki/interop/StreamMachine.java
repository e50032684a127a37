package kontiki.interop;

import java.io.IOException;
import java.io.UncheckedIOException;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.channels.WritableByteChannel;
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
  private static final int CHUNK_BYTES = 1 << 20;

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

  /** {@code ReadRequestProto} for this range of a file. */
  static ByteString query(String path, long offset, long length) {
    return UnknownFieldSet.newBuilder()
        .addField(1, UnknownFieldSet.Field.newBuilder().addLengthDelimited(ByteString.copyFromUtf8(path)).build())
        .addField(2, UnknownFieldSet.Field.newBuilder().addVarint(offset).build())
        .addField(3, UnknownFieldSet.Field.newBuilder().addVarint(length).build())
        .build()
        .toByteString();
  }

  private static long number(UnknownFieldSet fields, int field) {
    final List<Long> values = fields.getField(field).getVarintList();
    return values.isEmpty() ? 0 : values.get(0);
  }

  /** Closing {@code output} reports success, so it stays open after a failure. */
  @Override
  public long transferTo(Message request, WritableByteChannel output) throws IOException {
    final UnknownFieldSet fields = UnknownFieldSet.parseFrom(request.getContent());
    final String path = fields.getField(1).getLengthDelimitedList().get(0).toStringUtf8();
    final long offset = number(fields, 2);
    final long length = number(fields, 3);
    if (!Files.exists(directory.resolve(path))) {
      throw new IOException("File " + path + " not found");
    }
    try (FileChannel file = FileChannel.open(directory.resolve(path))) {
      for (long sent = 0; sent < length; ) {
        final ByteBuffer chunk = ByteBuffer.allocate((int) Math.min(CHUNK_BYTES, length - sent));
        if (file.read(chunk, offset + sent) < 0) {
          throw new IOException("Failed to read beyond the end of " + path);
        }
        sent += output.write(chunk.flip());
      }
    }
    output.close();
    return length;
  }

  @Override
  public CompletableFuture<DataStream> stream(RaftClientRequest request) {
    try {
      final ByteString stream = UnknownFieldSet.parseFrom(request.getMessage().getContent()).getField(STREAM_FIELD).getLengthDelimitedList().get(0);
      final UnknownFieldSet fields = UnknownFieldSet.parseFrom(stream);
      final Path target = directory.resolve(fields.getField(1).getLengthDelimitedList().get(0).toStringUtf8());
      final Path part = directory.resolve(request.getClientId() + "_" + request.getCallId() + ".part");
      return CompletableFuture.completedFuture(new StreamedFile(target, part, number(fields, 2)));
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
