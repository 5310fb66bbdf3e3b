package org.themisdb;

import java.nio.ByteBuffer;
import java.nio.ByteOrder;
import java.nio.charset.StandardCharsets;

/** Computes the ring token, which determines the shard of an entity. */
public final class RingToken {
  private static final long P1 = 0x9E3779B185EBCA87L;
  private static final long P2 = 0xC2B2AE3D27D4EB4FL;
  private static final long P3 = 0x165667B19E3779F9L;
  private static final long P4 = 0x85EBCA77C2B2AE63L;
  private static final long P5 = 0x27D4EB2F165667C5L;

  private RingToken() {}

  /**
   * Returns an entity's ring token: the unsigned XXH64 hash of its UUID string, with seed 0, and
   * with bit 31 set.
   */
  public static long ofUuid(String uuid) {
    ByteBuffer data =
        ByteBuffer.wrap(uuid.getBytes(StandardCharsets.UTF_8)).order(ByteOrder.LITTLE_ENDIAN);
    int length = data.remaining();
    long hash = (length >= 32 ? stripes(data) : P5) + length;
    while (data.remaining() >= 8) {
      hash = Long.rotateLeft(hash ^ round(0, data.getLong()), 27) * P1 + P4;
    }
    if (data.remaining() >= 4) {
      hash = Long.rotateLeft(hash ^ ((data.getInt() & 0xffffffffL) * P1), 23) * P2 + P3;
    }
    while (data.hasRemaining()) {
      hash = Long.rotateLeft(hash ^ ((data.get() & 0xffL) * P5), 11) * P1;
    }
    hash = (hash ^ (hash >>> 33)) * P2;
    hash = (hash ^ (hash >>> 29)) * P3;
    return (hash ^ (hash >>> 32)) | (1L << 31);
  }

  private static long stripes(ByteBuffer data) {
    long[] lanes = {P1 + P2, P2, 0, -P1};
    while (data.remaining() >= 32) {
      for (int i = 0; i < 4; i++) lanes[i] = round(lanes[i], data.getLong());
    }
    long hash =
        Long.rotateLeft(lanes[0], 1)
            + Long.rotateLeft(lanes[1], 7)
            + Long.rotateLeft(lanes[2], 12)
            + Long.rotateLeft(lanes[3], 18);
    for (long lane : lanes) hash = (hash ^ round(0, lane)) * P1 + P4;
    return hash;
  }

  private static long round(long lane, long word) {
    return Long.rotateLeft(lane + word * P2, 31) * P1;
  }
}
