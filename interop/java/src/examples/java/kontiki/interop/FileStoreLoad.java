package kontiki.interop;

import com.beust.jcommander.JCommander;
import java.io.IOException;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.ArrayList;
import java.util.List;
import java.util.concurrent.ExecutorService;
import org.apache.ratis.conf.RaftProperties;
import org.apache.ratis.examples.filestore.FileStoreClient;
import org.apache.ratis.examples.filestore.cli.LoadGen;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;

/** The load generator of the file store, which then reads back what it wrote, and deletes one file. */
public final class FileStoreLoad extends LoadGen {
  private final List<Path> written = new ArrayList<>();

  public static void main(String[] arguments) {
    int status = 1;
    try {
      final FileStoreLoad load = new FileStoreLoad();
      JCommander.newBuilder().addObject(load).build().parse(arguments);
      load.run();
      load.check();
      status = 0;
    } catch (Exception e) {
      e.printStackTrace();
    }
    // Its threads would otherwise keep the process alive.
    System.exit(status);
  }

  /** The machine's caches are not only its own. */
  @Override
  protected void dropCache() {}

  @Override
  protected List<String> generateFiles(ExecutorService executor) {
    final List<String> paths = super.generateFiles(executor);
    paths.forEach(path -> written.add(Path.of(path)));
    return paths;
  }

  private void check() throws Exception {
    final FileStoreClient client = getClients(new RaftProperties()).get(0);
    for (Path path : written) {
      final String name = path.getFileName().toString();
      final ByteBuffer expected = ByteBuffer.wrap(Files.readAllBytes(path));
      if (!read(client, name, expected.remaining()).equals(ByteString.copyFrom(expected))) {
        throw new IOException(name + " is not what was written");
      }
      System.out.println("Read back: " + name);
    }
    final String first = written.get(0).getFileName().toString();
    System.out.println("Watched: " + client.watchAsync(first).get().getResolvedPath().toStringUtf8());
    System.out.println("Deleted: " + client.delete(first));
    client.close();
  }

  /** A reply may hold less than was asked for. */
  private static ByteString read(FileStoreClient client, String name, long length) throws IOException {
    ByteString found = ByteString.EMPTY;
    while (found.size() < length) {
      found = found.concat(client.read(name, found.size(), length - found.size()));
    }
    return found;
  }
}
