package kontiki.interop;

import java.io.File;
import java.util.List;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.grpc.GrpcConfigKeys;
import org.apache.ratis.netty.NettyConfigKeys;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.util.NetUtils;

/**
 * Servers that take data streams: {@code StreamServer COMMAND}, with {@code ids}, {@code group}, {@code peers}, {@code directory}, TLS files and
 * {@code raft.} keys. The files of a server are in {@code directory/id/files}. Reports {@code ready}, and exits at the end of its input.
 */
public final class StreamServer {
  private static final String HOST = "127.0.0.1";

  private StreamServer() {}

  public static void main(String[] arguments) {
    try {
      final Command command = Command.parse(arguments[0]);
      for (String id : command.get("ids").split(",")) {
        start(command, RaftPeerId.valueOf(id));
      }
      System.out.println(Json.write(Json.object("event", "ready")));
      System.in.readAllBytes();
      Runtime.getRuntime().halt(0);
    } catch (Exception | LinkageError e) {
      e.printStackTrace();
      Runtime.getRuntime().halt(1);
    }
  }

  private static void start(Command command, RaftPeerId id) throws Exception {
    final RaftGroup group = Settings.group(command);
    final RaftPeer self = group.getPeer(id);
    final File storage = new File(command.get("directory"), id.toString());
    final RaftProperties properties = Settings.properties(command);
    RaftServerConfigKeys.setStorageDir(properties, List.of(new File(storage, "raft")));
    GrpcConfigKeys.Server.setHost(properties, HOST);
    GrpcConfigKeys.Server.setPort(properties, NetUtils.createSocketAddr(self.getAddress()).getPort());
    NettyConfigKeys.DataStream.setHost(properties, HOST);
    NettyConfigKeys.DataStream.setPort(properties, NetUtils.createSocketAddr(self.getDataStreamAddress()).getPort());
    RaftServer.newBuilder()
        .setServerId(id)
        .setGroup(group)
        .setProperties(properties)
        .setParameters(Settings.parameters(command, properties))
        .setStateMachine(new StreamMachine(storage.toPath().resolve("files")))
        .build()
        .start();
  }
}
