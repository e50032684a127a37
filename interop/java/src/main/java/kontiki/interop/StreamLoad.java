package kontiki.interop;

import java.io.BufferedReader;
import java.io.FileOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.ByteBuffer;
import java.nio.channels.FileChannel;
import java.nio.charset.StandardCharsets;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.Callable;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import org.apache.ratis.client.RaftClient;
import org.apache.ratis.client.api.DataStreamInput;
import org.apache.ratis.client.api.DataStreamOutput;
import org.apache.ratis.client.impl.ClientProtoUtils;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.io.StandardWriteOption;
import org.apache.ratis.proto.RaftProtos.DataStreamPacketHeaderProto.Type;
import org.apache.ratis.proto.RaftProtos.RaftClientReplyProto;
import org.apache.ratis.protocol.DataStreamReply;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.protocol.RoutingTable;
import org.apache.ratis.util.ReferenceCountedObject;

/**
 * A client that streams files: {@code StreamLoad COMMAND}, with {@code group}, {@code peers}, {@code content} (a file that is repeated to fill
 * each stream), TLS files and {@code raft.} keys. It executes {@code put}, {@code get} and {@code run} commands from its input.
 */
public final class StreamLoad {
  private static final int PACKET_BYTES = 1 << 20;

  private final Command setup;
  private final RaftGroup group;
  private final ByteBuffer content;

  private StreamLoad(Command setup) throws IOException {
    this.setup = setup;
    this.group = Settings.group(setup);
    final byte[] bytes = Files.readAllBytes(Path.of(setup.get("content")));
    this.content = ByteBuffer.allocateDirect(bytes.length).put(bytes).flip();
  }

  public static void main(String[] arguments) {
    try {
      final StreamLoad load = new StreamLoad(Command.parse(arguments[0]));
      emit("event", "ready");
      final BufferedReader input = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
      for (String line = input.readLine(); line != null; line = input.readLine()) {
        final Command command = Command.parse(line);
        switch (command.name()) {
          case "put" -> load.put(command);
          case "get" -> load.get(command);
          default -> load.run(command);
        }
      }
      Runtime.getRuntime().halt(0);
    } catch (Exception | LinkageError e) {
      e.printStackTrace();
      Runtime.getRuntime().halt(1);
    }
  }

  private static void emit(Object... namesAndValues) {
    System.out.println(Json.write(Json.object(namesAndValues)));
  }

  /** One file along {@code route}: a chain, or only the primary. {@code declaredBytes} goes into the header. */
  private void put(Command command) {
    final String[] route = command.get("route").split(",");
    try (RaftClient client = connect(route[0])) {
      send(client, route, command.get("path"), command.number("sizeBytes"), command.number("declaredBytes"));
      emit("event", "put");
    } catch (Exception e) {
      emit("event", "put", "error", e.toString());
    }
  }

  /** Copies a range of a file from {@code server} to the local file {@code target}, through a read-only stream. */
  private void get(Command command) {
    final ByteBuffer query = StreamMachine.query(command.get("path"), command.number("offset"), command.number("length")).asReadOnlyByteBuffer();
    try (RaftClient client = connect(command.get("server"));
        DataStreamInput input = client.getDataStreamApi().streamReadOnly(query);
        FileChannel target = new FileOutputStream(command.get("target")).getChannel()) {
      for (boolean isLast = false; !isLast; ) {
        final ReferenceCountedObject<DataStreamReply> reference = input.readAsync().join();
        try {
          isLast = take(reference.get(), target);
        } finally {
          reference.release();
        }
      }
      emit("event", "get");
    } catch (Exception e) {
      emit("event", "get", "error", e.toString());
    }
  }

  /** Returns whether the reply ends its stream. */
  private static boolean take(DataStreamReply reply, FileChannel target) throws IOException {
    if (!reply.isSuccess() || reply.getType() == Type.STREAM_HEADER) {
      final RaftClientReply last = ClientProtoUtils.toRaftClientReply(RaftClientReplyProto.parseFrom(reply.nioBuffer()));
      if (!reply.isSuccess() || !last.isSuccess()) {
        throw new IOException(String.valueOf(last.getException()));
      }
      return true;
    }
    if (reply.getStreamOffset() != target.position()) {
      throw new IOException(reply + " does not continue at offset " + target.position());
    }
    for (ByteBuffer data = reply.nioBuffer(); data.hasRemaining(); ) {
      target.write(data);
    }
    return false;
  }

  /** A benchmark phase: each of {@code inFlight} streams writes one file again and again. */
  private void run(Command command) throws Exception {
    final String[] route = setup.get("route").split(",");
    try (RaftClient client = connect(route[0])) {
      loop(client, route, command, command.number("warmupMs"));
      emit("event", "measure");
      final long startNanos = System.nanoTime();
      final int count = loop(client, route, command, command.number("measureMs"));
      final double seconds = (System.nanoTime() - startNanos) / 1e9;
      emit("event", "drain");
      emit("event", "result", "count", count, "seconds", seconds);
    }
  }

  private int loop(RaftClient client, String[] route, Command command, long durationMs) throws Exception {
    final long endNanos = System.nanoTime() + durationMs * 1_000_000;
    final long sizeBytes = command.number("sizeBytes");
    final List<Callable<Integer>> loops = new ArrayList<>();
    for (int i = 0; i < command.number("inFlight"); i++) {
      final String path = "file-" + i;
      loops.add(() -> {
        int files = 0;
        do {
          send(client, route, path, sizeBytes, sizeBytes);
          files++;
        } while (System.nanoTime() < endNanos);
        return files;
      });
    }
    final ExecutorService threads = Executors.newCachedThreadPool();
    int count = 0;
    for (Future<Integer> loop : threads.invokeAll(loops)) {
      count += loop.get();
    }
    threads.shutdown();
    return count;
  }

  private RaftClient connect(String primary) {
    final RaftProperties properties = Settings.properties(setup);
    return RaftClient.newBuilder()
        .setRaftGroup(group)
        .setProperties(properties)
        .setParameters(Settings.parameters(setup, properties))
        .setPrimaryDataStreamServer(group.getPeer(RaftPeerId.valueOf(primary)))
        .build();
  }

  private void send(RaftClient client, String[] route, String path, long sizeBytes, long declaredBytes) throws IOException {
    final RoutingTable.Builder chain = RoutingTable.newBuilder();
    for (int i = 1; i < route.length; i++) {
      chain.addSuccessor(RaftPeerId.valueOf(route[i - 1]), RaftPeerId.valueOf(route[i]));
    }
    final ByteBuffer header = StreamMachine.header(path, declaredBytes).asReadOnlyByteBuffer();
    final DataStreamOutput output = client.getDataStreamApi().stream(header, route.length > 1 ? chain.build() : null);
    final List<CompletableFuture<DataStreamReply>> replies = new ArrayList<>();
    for (long offset = 0; offset < sizeBytes; ) {
      final int start = (int) (offset % content.limit());
      final int length = (int) Math.min(Math.min(PACKET_BYTES, content.limit() - start), sizeBytes - offset);
      offset += length;
      final ByteBuffer data = content.slice(start, length);
      replies.add(offset < sizeBytes ? output.writeAsync(data) : output.writeAsync(data, StandardWriteOption.SYNC));
    }
    if (declaredBytes != sizeBytes) {
      // If the refusal of the close overtakes a reply to data, Ratis' client drops the refusal's message.
      replies.forEach(CompletableFuture::join);
    }
    replies.add(output.closeAsync());
    for (CompletableFuture<DataStreamReply> future : replies) {
      final DataStreamReply reply = future.join();
      if (!reply.isSuccess()) {
        throw new IOException(reply.getDataLength() == 0 ? reply.toString() : ClientProtoUtils.getRaftClientReply(reply).getException().toString());
      }
    }
  }
}
