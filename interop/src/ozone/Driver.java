import static java.nio.charset.StandardCharsets.UTF_8;

import java.io.BufferedReader;
import java.io.ByteArrayOutputStream;
import java.io.IOException;
import java.io.InputStreamReader;
import java.io.OutputStream;
import java.io.PrintStream;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.MessageDigest;
import java.util.Arrays;
import java.util.Base64;
import java.util.HexFormat;
import java.util.Map;
import java.util.TreeMap;
import org.apache.hadoop.fs.FileSystem;
import org.apache.hadoop.fs.LeaseRecoverable;
import org.apache.hadoop.fs.SafeMode;
import org.apache.hadoop.fs.SafeModeAction;
import org.apache.hadoop.fs.Syncable;
import org.apache.hadoop.fs.ozone.OzoneFsShell;
import org.apache.hadoop.hdds.conf.OzoneConfiguration;
import org.apache.hadoop.ozone.client.OzoneBucket;
import org.apache.hadoop.ozone.client.OzoneClient;
import org.apache.hadoop.ozone.client.OzoneClientFactory;
import org.apache.hadoop.ozone.client.io.OzoneOutputStream;
import org.apache.hadoop.ozone.om.exceptions.OMException;
import org.apache.hadoop.ozone.shell.OzoneShell;
import org.apache.hadoop.util.ToolRunner;

/**
 * Runs many commands of Ozone's shells and library in one JVM. A line of input is a command and its
 * arguments, separated by tabs. A line of output is its exit status and, in base64, what it printed.
 */
public final class Driver {
  private OzoneClient client;
  private OzoneBucket bucket;
  private OutputStream upload;

  public static void main(String[] ignored) throws IOException {
    // The log binds to the real standard error here, and so stays out of the commands' output.
    org.apache.log4j.LogManager.getRootLogger();
    PrintStream replies = System.out;
    ByteArrayOutputStream printed = new ByteArrayOutputStream();
    Driver driver = new Driver();
    BufferedReader input = new BufferedReader(new InputStreamReader(System.in, UTF_8));
    for (String line = input.readLine(); line != null; line = input.readLine()) {
      String[] words = line.split("\t", -1);
      int status = 1;
      // `snapshot diff` closes its output, so each command gets a new one.
      System.setOut(new PrintStream(printed, true, UTF_8));
      System.setErr(System.out);
      try {
        status = driver.run(words[0], Arrays.copyOfRange(words, 1, words.length));
      } catch (OMException refusal) {
        System.out.println(refusal.getResult() + " " + refusal.getMessage());
      } catch (Exception | LinkageError failure) {
        failure.printStackTrace();
      }
      replies.println(status + " " + Base64.getEncoder().encodeToString(printed.toByteArray()));
      printed.reset();
    }
    System.exit(0);
  }

  private int run(String command, String[] args) throws Exception {
    switch (command) {
      case "sh":
        return new OzoneShell().execute(args);
      case "fs":
        OzoneConfiguration configuration = new OzoneConfiguration();
        configuration.setBoolean("fs.ofs.impl.disable.cache", true);
        return ToolRunner.run(configuration, new OzoneFsShell(), args);
      default:
        callLibrary(command, args);
        return 0;
    }
  }

  private void callLibrary(String command, String[] args) throws Exception {
    switch (command) {
      case "use" -> use(args[0], args[1], pairs(args, 2));
      case "create" -> upload = bucket.createKey(args[0], 0, null, pairs(args, 1));
      case "create-stream" -> upload = bucket.createStreamKey(args[0], 0, null, pairs(args, 1));
      case "create-file" -> upload = bucket.createFile(args[0], 0, null, true, true);
      case "create-if-absent" ->
          upload = bucket.createKeyIfNotExists(args[0], 0, null, Map.of(), pairs(args, 1));
      case "write" -> upload.write(Files.readAllBytes(Path.of(args[0])));
      case "flush" -> upload.flush();
      case "open" -> upload = fileSystemOf(args[0]).create(new org.apache.hadoop.fs.Path(args[0]));
      case "hsync" -> ((Syncable) upload).hsync();
      case "sync-each" -> syncEach(Files.readAllBytes(Path.of(args[0])), Integer.parseInt(args[1]));
      case "is-closed" ->
          System.out.print(
              ((LeaseRecoverable) fileSystemOf(args[0]))
                  .isFileClosed(new org.apache.hadoop.fs.Path(args[0])));
      case "close" -> upload.close();
      case "tag" -> bucket.putObjectTagging(args[0], pairs(args, 1));
      case "tags" -> System.out.print(new TreeMap<>(bucket.getObjectTagging(args[0])));
      case "delete-keys" -> bucket.deleteKeys(Arrays.asList(args));
      case "open-files" -> listOpenFiles(args[0]);
      case "multipart" -> multipart(args[0], Arrays.copyOfRange(args, 1, args.length));
      case "recover-lease", "force-recover-lease", "safe-mode" -> callFileSystem(command, args);
      default -> throw new IllegalArgumentException("no command " + command);
    }
  }

  private static FileSystem fileSystemOf(String address) throws IOException {
    return new org.apache.hadoop.fs.Path(address).getFileSystem(new OzoneConfiguration());
  }

  /** Writes the bytes as records of this size, with an hsync after each. */
  private void syncEach(byte[] bytes, int size) throws IOException {
    for (int at = 0; at < bytes.length; at += size) {
      upload.write(bytes, at, Math.min(size, bytes.length - at));
      ((Syncable) upload).hsync();
    }
  }

  /** The first argument is a whole ofs:// address. */
  private static void callFileSystem(String command, String[] args) throws IOException {
    var path = new org.apache.hadoop.fs.Path(args[0]);
    boolean isForced = command.equals("force-recover-lease");
    System.setProperty("OZONE.CLIENT.RECOVER.LEASE.FORCE", String.valueOf(isForced));
    try (FileSystem system = FileSystem.newInstance(path.toUri(), new OzoneConfiguration())) {
      System.out.print(
          command.equals("safe-mode")
              ? ((SafeMode) system).setSafeMode(SafeModeAction.valueOf(args[1]))
              : ((LeaseRecoverable) system).recoverLease(path));
    }
  }

  private static Map<String, String> pairs(String[] args, int from) {
    Map<String, String> pairs = new TreeMap<>();
    for (String pair : Arrays.copyOfRange(args, from, args.length)) {
      String[] halves = pair.split("=", 2);
      pairs.put(halves[0], halves[1]);
    }
    return pairs;
  }

  private void use(String volume, String name, Map<String, String> settings) throws IOException {
    if (client != null) {
      client.close();
    }
    OzoneConfiguration configuration = new OzoneConfiguration();
    settings.forEach(configuration::set);
    client = OzoneClientFactory.getRpcClient(configuration);
    bucket = client.getObjectStore().getVolume(volume).getBucket(name);
  }

  /** Uploads each file as a part, and aborts a second upload. Prints what the store lists. */
  private void multipart(String key, String[] files) throws Exception {
    String id =
        bucket.initiateMultipartUpload(key, null, Map.of("made", "in parts")).getUploadID();
    String other = bucket.initiateMultipartUpload(key, null).getUploadID();
    Map<Integer, String> tags = new TreeMap<>();
    for (int number = 1; number <= files.length; number++) {
      byte[] bytes = Files.readAllBytes(Path.of(files[number - 1]));
      OzoneOutputStream part = bucket.createMultipartKey(key, bytes.length, number, id);
      part.write(bytes);
      byte[] md5 = MessageDigest.getInstance("MD5").digest(bytes);
      part.getMetadata().put("ETag", HexFormat.of().formatHex(md5));
      part.close();
      tags.put(number, part.getCommitUploadPartInfo().getETag());
    }
    System.out.println("uploads " + countUploads(key));
    bucket.abortMultipartUpload(key, other);
    for (var part : bucket.listParts(key, id, 0, 100).getPartInfoList()) {
      System.out.println("part " + part.getPartNumber() + " " + part.getSize());
    }
    System.out.println("etag " + bucket.completeMultipartUpload(key, id, tags).getHash());
    System.out.println("uploads " + countUploads(key));
  }

  /** Asks for one file at a time, as `ozone admin om list-open-files` does for a page. */
  private void listOpenFiles(String path) throws IOException {
    var om = client.getObjectStore().getClientProxy().getOzoneManagerClient();
    for (String token = ""; token != null; ) {
      var page = om.listOpenFiles(path, 1, token);
      page.getOpenKeys().forEach(open -> System.out.println(open.getKeyInfo().getKeyName()));
      token = page.hasMore() ? page.getContinuationToken() : null;
    }
  }

  private int countUploads(String prefix) throws IOException {
    return bucket.listMultipartUploads(prefix, "", "", 100).getUploads().size();
  }
}
