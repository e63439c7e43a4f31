// Writes frame-options.jsonl: frames of the four codecs with every header option, and the CRC-32 of what Apache Kafka
// reads from each, or null if it fails. Run it with kafka-clients and its dependencies on the class path:
//   java -cp "$CLASSPATH" FrameOptions.java | gzip -9n > ../frame-options.jsonl.gz
import com.github.luben.zstd.ZstdCompressCtx;
import java.io.ByteArrayOutputStream;
import java.nio.ByteBuffer;
import java.util.HexFormat;
import java.util.zip.CRC32;
import java.util.zip.GZIPOutputStream;
import net.jpountz.lz4.LZ4Factory;
import net.jpountz.xxhash.XXHashFactory;
import org.apache.kafka.common.compress.Compression;
import org.apache.kafka.common.utils.internals.BufferSupplier;
import org.xerial.snappy.Snappy;

public class FrameOptions {
  static final HexFormat HEX = HexFormat.of();
  static final byte[] TEXT = "order,".repeat(8).getBytes();
  static final String PLAIN = HEX.formatHex(TEXT);
  static final String END_MARK = "00000000";
  static final String SKIPPABLE = "502a4d180100000000";

  public static void main(String[] args) throws Exception {
    lz4();
    zstd();
    snappy();
    gzip();
  }

  static void lz4() {
    String data = HEX.formatHex(LZ4Factory.safeInstance().fastCompressor().compress(TEXT));
    String block = lz4Block(data), header = lz4Header("6040");
    for (int bits = 0; bits < 256; bits++) {
      String fields = le(bits, 1) + "40" + when(bits & 8, le(TEXT.length, 8)) + when(bits & 1, le(7, 4));
      String checked = block + when(bits & 16, xxhash(data)) + END_MARK + when(bits & 4, xxhash(PLAIN));
      print("lz4", "flags " + bits, lz4Header(fields) + checked);
      print("lz4", "block descriptor " + bits, lz4Header("60" + le(bits, 1)) + block + END_MARK);
    }
    print("lz4", "missing content checksum", lz4Header("6440") + block + END_MARK);
    print("lz4", "wrong content checksum", lz4Header("6440") + block + END_MARK + le(1, 4));
    print("lz4", "wrong content size", lz4Header("6840" + le(1, 8)) + block + END_MARK);
    print("lz4", "stored block", header + le(0x80000000L + TEXT.length, 4) + PLAIN + END_MARK);
    print("lz4", "empty stored block", header + block + "00000080" + block + END_MARK);
    print("lz4", "empty compressed block", header + block + lz4Block("00") + block + END_MARK);
    print("lz4", "legacy format", "02214c18" + block);
    for (int count = 0; count < 14; count++) {
      String last = le(count << 4, 1) + "62".repeat(count);
      print("lz4", count + " last literals", header + lz4Block("14610100" + last) + END_MARK);
      print("lz4", count + " last literals after a long match", header + lz4Block("1f610100ffff01" + last) + END_MARK);
      String full = "1f610100" + "ff".repeat(256) + le(232 - count, 1) + "000100" + last;
      print("lz4", count + " last literals of a full block", header + lz4Block(full) + END_MARK);
    }
    for (int distance = 0; distance < 4; distance++) {
      String match = "2f6162" + le(distance, 2) + "20";
      print("lz4", "match at distance " + distance, header + block + lz4Block(match + "c0" + "62".repeat(12)) + END_MARK);
    }
    sequences("lz4", header + block + END_MARK, header + END_MARK);
  }

  static void zstd() {
    String magic = "28b52ffd", block = le(TEXT.length << 3 | 1, 3) + PLAIN;
    String frame = HEX.formatHex(new ZstdCompressCtx().setChecksum(true).compress(TEXT));
    String checksum = frame.substring(frame.length() - 8);
    for (int bits = 0; bits < 256; bits++) {
      String size = le(TEXT.length, new int[] {bits >> 5 & 1, 2, 4, 8}[bits >> 6]);
      for (int id = 0; id < 2; id++) {
        String fields = when(~bits & 32, "00") + le(id, new int[] {0, 1, 2, 4}[bits & 3]) + size;
        print("zstd", "flags " + bits + ", dictionary " + id, magic + le(bits, 1) + fields + block + when(bits & 4, checksum));
      }
      print("zstd", "window " + bits, magic + "00" + le(bits, 1) + block);
    }
    print("zstd", "wrong content checksum", magic + "0400" + block + le(1, 4));
    print("zstd", "empty block", magic + "0000" + "000000" + block);
    for (int size : new int[] {1024, 1025}) {
      print("zstd", "block of " + size + " bytes in a window of 1024", magic + "0000" + le(size << 3 | 3, 3) + "61");
      byte[] content = "order,".repeat(size).substring(0, size).getBytes();
      String blocks = HEX.formatHex(new ZstdCompressCtx().setContentSize(false).compress(content)).substring(12);
      print("zstd", "block that expands to " + size + " bytes in a window of 1024", magic + "0000" + blocks);
    }
    sequences("zstd", frame, magic + "2000010000");
  }

  static void snappy() throws Exception {
    String magic = "82534e4150505900", header = magic + "0000000100000001", raw = HEX.formatHex(Snappy.compress(TEXT));
    String block = HEX.toHexDigits(raw.length() / 2) + raw;
    int[] versions = {-1, 0, 1, 2, 1 << 24};
    for (int version : versions) {
      for (int compatible : versions) {
        String stream = magic + HEX.toHexDigits(version) + HEX.toHexDigits(compatible) + block;
        print("snappy", "versions " + version + " and " + compatible, stream);
        print("snappy", "second stream with versions " + version + " and " + compatible, header + block + stream);
      }
    }
    print("snappy", "raw", raw);
    print("snappy", "empty block", header + block + "0000000100" + block);
    print("snappy", "Google's framing format", "ff060000734e61507059");
    sequences("snappy", header + block, header);
  }

  static void gzip() throws Exception {
    String member = gzipped(TEXT);
    for (int bits = 0; bits < 256; bits++) {
      String header = "1f8b08" + le(bits, 1) + "000000000003" + when(bits & 4, "040041420000") + when(bits & 8, "6100") + when(bits & 16, "6200");
      CRC32 crc = new CRC32();
      crc.update(HEX.parseHex(header));
      print("gzip", (bits < 32 ? "flags " : "reserved flags ") + bits, header + when(bits & 2, le(crc.getValue(), 2)) + member.substring(20));
    }
    print("gzip", "zlib format", "789c4b040000620062");
    print("gzip", "wrong content size", member.substring(0, member.length() - 8) + le(1, 4));
    sequences("gzip", member, gzipped(new byte[0]));
  }

  static void sequences(String codec, String frame, String empty) {
    print(codec, "two frames", frame + frame);
    print(codec, "empty frame first", empty + frame);
    print(codec, "empty frame between", frame + empty + frame);
    print(codec, "skippable frame first", SKIPPABLE + frame);
    print(codec, "zeros between frames", frame + "0000" + frame);
    print(codec, "trailing zeros", frame + "0000");
    print(codec, "trailing skippable frame", frame + SKIPPABLE);
  }

  static void print(String codec, String option, String frame) {
    ByteBuffer bytes = ByteBuffer.wrap(HEX.parseHex(frame));
    Long read;
    try (var in = Compression.of(codec).build().wrapForInput(bytes, (byte) 2, BufferSupplier.NO_CACHING)) {
      CRC32 crc = new CRC32();
      for (int next = in.read(); next >= 0; next = in.read()) crc.update(next);
      read = crc.getValue();
    } catch (Throwable failure) {
      read = null;
    }
    System.out.printf("{\"codec\":\"%s\",\"option\":\"%s\",\"frame\":\"%s\",\"crc\":%s}%n", codec, option, frame, read);
  }

  static String gzipped(byte[] data) throws Exception {
    var bytes = new ByteArrayOutputStream();
    try (var out = new GZIPOutputStream(bytes)) {
      out.write(data);
    }
    return HEX.formatHex(bytes.toByteArray());
  }

  static String lz4Header(String fields) {
    return "04224d18" + fields + xxhash(fields).substring(2, 4);
  }

  static String lz4Block(String data) {
    return le(data.length() / 2, 4) + data;
  }

  static String xxhash(String data) {
    return le(XXHashFactory.safeInstance().hash32().hash(HEX.parseHex(data), 0, data.length() / 2, 0), 4);
  }

  /** A little-endian number in hexadecimal. */
  static String le(long value, int bytes) {
    return HEX.toHexDigits(Long.reverseBytes(value)).substring(0, 2 * bytes);
  }

  static String when(int flag, String field) {
    return flag == 0 ? "" : field;
  }
}
