package kontiki.interop;

import java.nio.ByteBuffer;
import org.apache.ratis.thirdparty.com.google.protobuf.ByteString;

/** What a group has acknowledged, in the form in which its servers report their state. */
final class BenchTally {
  private long writes;
  private int checksum;

  synchronized void add(int crc) {
    writes++;
    checksum += crc;
  }

  synchronized ByteString state() {
    final ByteBuffer state = ByteBuffer.allocate(Double.BYTES + Integer.BYTES);
    state.putDouble(writes).putInt(checksum).flip();
    return ByteString.copyFrom(state);
  }
}
