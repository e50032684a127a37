package kontiki.interop;

import java.io.File;
import java.util.Collections;
import java.util.UUID;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.grpc.GrpcConfigKeys;
import org.apache.ratis.protocol.ClientId;
import org.apache.ratis.protocol.GroupManagementRequest;
import org.apache.ratis.protocol.RaftClientReply;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.server.RaftServer;
import org.apache.ratis.server.RaftServerConfigKeys;
import org.apache.ratis.server.storage.RaftStorage;
import org.apache.ratis.util.NetUtils;

/**
 * A server that benchmarks compare with: {@code BenchServer COMMAND}, a line as {@link Command} reads it, with {@code id}, {@code peers},
 * {@code groups}, {@code storage}, TLS files and {@code raft.} settings. Reports when it serves all groups; exits at end of input.
 */
public final class BenchServer {
  private BenchServer() {}

  public static void main(String[] arguments) {
    try {
      serve(Command.parse(arguments[0]));
      Runtime.getRuntime().halt(0);
    } catch (Exception | LinkageError e) {
      e.printStackTrace();
      Runtime.getRuntime().halt(1);
    }
  }

  private static void serve(Command command) throws Exception {
    final RaftPeerId id = RaftPeerId.valueOf(command.get("id"));
    final RaftProperties properties = Settings.properties(command);
    RaftServerConfigKeys.setStorageDir(properties, Collections.singletonList(new File(command.get("storage"))));
    final String[] groups = command.get("groups").split(",");
    final RaftGroup first = groupOf(command, groups[0]);
    GrpcConfigKeys.Server.setPort(properties, NetUtils.createSocketAddr(first.getPeer(id).getAddress()).getPort());
    final RaftServer server = RaftServer.newBuilder()
        .setServerId(id)
        .setGroup(first)
        .setOption(RaftStorage.StartupOption.RECOVER)
        .setProperties(properties)
        .setParameters(Settings.parameters(command, properties))
        .setStateMachineRegistry(groupId -> new BenchMachine())
        .build();
    server.start();
    final ClientId self = ClientId.randomId();
    for (int i = 1; i < groups.length; i++) {
      final RaftClientReply reply = server.groupManagement(GroupManagementRequest.newAdd(self, id, i, groupOf(command, groups[i]), true));
      if (!reply.isSuccess()) {
        throw new IllegalStateException("group " + groups[i] + " was refused", reply.getException());
      }
    }
    System.out.println(Json.write(Json.object("event", "ready")));
    while (System.in.read() >= 0) {
      // Only its end matters.
    }
  }

  private static RaftGroup groupOf(Command command, String uuid) {
    return RaftGroup.valueOf(RaftGroupId.valueOf(UUID.fromString(uuid)), Settings.peers(command.get("peers")));
  }
}
