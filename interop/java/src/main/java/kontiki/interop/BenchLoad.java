package kontiki.interop;

import java.io.BufferedReader;
import java.io.IOException;
import java.io.InputStreamReader;
import java.nio.charset.StandardCharsets;
import java.util.ArrayList;
import java.util.List;
import java.util.UUID;
import java.util.concurrent.CompletableFuture;
import java.util.concurrent.ExecutorService;
import java.util.concurrent.Executors;
import java.util.concurrent.Future;
import java.util.concurrent.TimeUnit;
import org.apache.ratis.client.RaftClient;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.proto.RaftProtos.RaftPeerRole;
import org.apache.ratis.protocol.Message;
import org.apache.ratis.protocol.RaftGroup;
import org.apache.ratis.protocol.RaftGroupId;
import org.apache.ratis.protocol.RaftPeer;
import org.apache.ratis.protocol.RaftPeerId;
import org.apache.ratis.retry.RetryPolicies;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;
import org.apache.ratis.util.TimeDuration;

/**
 * Loads the groups of {@link BenchServer}s: {@code BenchLoad COMMAND}, with {@code peers}, {@code groups}, {@code leader}, TLS files and
 * {@code raft.} settings. Executes {@code run} and {@code check} commands from standard input, and exits when that closes.
 */
public final class BenchLoad {
  private static final long ELECT_MS = 180_000;
  private static final long TRANSFER_MS = 5_000;
  private static final long AGREE_MS = 60_000;
  private static final long ASK_AGAIN_MS = 50;
  private static final int GROUPS_AT_ONCE = 12;

  private final List<RaftClient> clients = new ArrayList<>();
  private final List<BenchTally> tallies = new ArrayList<>();
  private final List<RaftPeer> peers;
  private final RaftPeerId follower;

  private BenchLoad(Command command) throws Exception {
    peers = Settings.peers(command.get("peers"));
    final RaftPeerId leader = RaftPeerId.valueOf(command.get("leader"));
    follower = peers.stream().map(RaftPeer::getId).filter(id -> !id.equals(leader)).findFirst().orElse(leader);
    final ExecutorService pool = Executors.newFixedThreadPool(GROUPS_AT_ONCE);
    final List<Future<RaftClient>> coming = new ArrayList<>();
    for (String group : command.get("groups").split(",")) {
      coming.add(pool.submit(() -> clientOfLedGroup(command, group, leader)));
    }
    pool.shutdown();
    for (Future<RaftClient> client : coming) {
      clients.add(client.get());
      tallies.add(new BenchTally());
    }
  }

  private RaftClient clientOfLedGroup(Command command, String group, RaftPeerId leader) throws Exception {
    final RaftClient client = client(command, group, leader);
    if (!elect(client, leader)) {
      return client;
    }
    // A client that saw a leader change is slow to recover, and slow to close.
    CompletableFuture.runAsync(() -> close(client));
    return client(command, group, leader);
  }

  private RaftClient client(Command command, String group, RaftPeerId leader) {
    final RaftProperties properties = Settings.properties(command);
    return RaftClient.newBuilder()
        .setRaftGroup(RaftGroup.valueOf(RaftGroupId.valueOf(UUID.fromString(group)), peers))
        .setProperties(properties)
        .setParameters(Settings.parameters(command, properties))
        .setLeaderId(leader)
        .setRetryPolicy(RetryPolicies.retryForeverWithSleep(TimeDuration.valueOf(100, TimeUnit.MILLISECONDS)))
        .build();
  }

  private static void close(RaftClient client) {
    try {
      client.close();
    } catch (IOException e) {
      e.printStackTrace();
    }
  }

  /** Makes a server the leader of a group; false if it already was. */
  private static boolean elect(RaftClient client, RaftPeerId leader) throws Exception {
    boolean changed = false;
    final long end = System.currentTimeMillis() + ELECT_MS;
    while (!leads(client, leader)) {
      if (System.currentTimeMillis() > end) {
        throw new IOException(leader + " does not get to lead");
      }
      changed = true;
      try {
        client.admin().transferLeadership(leader, TRANSFER_MS);
      } catch (IOException | RuntimeException e) {
        // There may be no leader yet to transfer from.
        Thread.sleep(ASK_AGAIN_MS);
      }
    }
    return changed;
  }

  private static boolean leads(RaftClient client, RaftPeerId server) {
    try {
      return client.getGroupManagementApi(server).info(client.getGroupId()).getRoleInfoProto().getRole() == RaftPeerRole.LEADER;
    } catch (IOException | RuntimeException e) {
      // With a hundred groups to start it may be too busy to reply, or even to complete a handshake.
      return false;
    }
  }

  public static void main(String[] arguments) {
    try {
      serve(Command.parse(arguments[0]));
      Runtime.getRuntime().halt(0);
    } catch (Exception | LinkageError e) {
      e.printStackTrace();
      // Threads of the clients would keep the process alive.
      Runtime.getRuntime().halt(1);
    }
  }

  private static void serve(Command setup) throws Exception {
    final BenchLoad load = new BenchLoad(setup);
    say("ready");
    final BufferedReader in = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8));
    for (String line = in.readLine(); line != null; line = in.readLine()) {
      final Command command = Command.parse(line);
      switch (command.name()) {
        case "run" -> {
          load.waitForFollower();
          System.out.println(Json.write(new BenchLoop(command, load.clients, load.tallies).run()));
        }
        case "check" -> load.check();
        default -> throw new IllegalArgumentException("no command " + command.name());
      }
    }
  }

  /** A server that has applied nothing yet rejects stale reads. */
  private void waitForFollower() throws Exception {
    final RaftPeer peer = peers.stream().filter(one -> one.getId().equals(follower)).findFirst().orElseThrow();
    final long end = System.currentTimeMillis() + AGREE_MS;
    for (RaftClient client : clients) {
      for (boolean serves = false; !serves;) {
        try {
          state(client, peer);
          serves = true;
        } catch (IOException e) {
          if (System.currentTimeMillis() > end) {
            throw e;
          }
          Thread.sleep(ASK_AGAIN_MS);
        }
      }
    }
  }

  static void say(String event) {
    System.out.println(Json.write(Json.object("event", event)));
  }

  /** Fails unless every server comes to hold what was acknowledged, and nothing else. */
  private void check() throws Exception {
    final long end = System.currentTimeMillis() + AGREE_MS;
    for (int i = 0; i < clients.size(); i++) {
      for (RaftPeer peer : peers) {
        final ByteString wanted = tallies.get(i).state();
        ByteString held = state(clients.get(i), peer);
        while (!held.equals(wanted)) {
          if (System.currentTimeMillis() > end) {
            throw new IOException(peer + " does not hold what was acknowledged");
          }
          Thread.sleep(ASK_AGAIN_MS);
          held = state(clients.get(i), peer);
        }
      }
    }
    say("checked");
  }

  private static ByteString state(RaftClient client, RaftPeer peer) throws Exception {
    return client.io().sendStaleRead(Message.EMPTY, 0, peer.getId()).getMessage().getContent();
  }
}
